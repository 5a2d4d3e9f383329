package protobuf

import (
	"fmt"
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	// These register the files under google/protobuf/.
	_ "google.golang.org/protobuf/types/known/anypb"
	_ "google.golang.org/protobuf/types/known/apipb"
	_ "google.golang.org/protobuf/types/known/durationpb"
	_ "google.golang.org/protobuf/types/known/emptypb"
	_ "google.golang.org/protobuf/types/known/fieldmaskpb"
	_ "google.golang.org/protobuf/types/known/sourcecontextpb"
	_ "google.golang.org/protobuf/types/known/structpb"
	_ "google.golang.org/protobuf/types/known/timestamppb"
	_ "google.golang.org/protobuf/types/known/typepb"
	_ "google.golang.org/protobuf/types/known/wrapperspb"
)

// The file of the options (confluent.*_meta), and their field number.
const (
	metaPath   = "confluent/meta.proto"
	metaNumber = 1088
)

// standardFile returns a file under google/protobuf/, or nil.
func standardFile(path string) protoreflect.FileDescriptor {
	if !strings.HasPrefix(path, "google/protobuf/") {
		return nil
	}
	file, err := protoregistry.GlobalFiles.FindFileByPath(path)
	if err != nil {
		return nil
	}
	return file
}

// builtinPaths lists the files whose types Confluent's registry knows without an import.
func builtinPaths() []string {
	paths := []string{metaPath, "confluent/type/decimal.proto", "confluent/type/variant.proto"}
	for name := range strings.FieldsSeq("any api descriptor duration empty field_mask source_context struct timestamp type wrappers") {
		paths = append(paths, "google/protobuf/"+name+".proto")
	}
	for name := range strings.FieldsSeq(`calendar_period color date datetime dayofweek decimal expr fraction interval latlng
		money month phone_number postal_address quaternion timeofday`) {
		paths = append(paths, "google/type/"+name+".proto")
	}
	return paths
}

// builtinText returns a file that clients import without sending a reference,
// or "". The definitions hold only what the wire format needs.
func builtinText(path string) string {
	const header = `syntax = "proto3"; package `
	switch path {
	case metaPath:
		var text strings.Builder
		text.WriteString(header + `confluent; import "google/protobuf/descriptor.proto";
			message Meta { string doc = 1; map<string, string> params = 2; repeated string tags = 3; repeated Rule rules = 4; }
			message Rule { string name = 1; string doc = 2; string expr = 3; string sql = 4; }`)
		for _, e := range [][2]string{{"File", "file"}, {"Message", "message"}, {"Field", "field"}, {"Enum", "enum"}, {"EnumValue", "enum_value"}} {
			fmt.Fprintf(&text, "extend google.protobuf.%sOptions { Meta %s_meta = %d; }", e[0], e[1], metaNumber)
		}
		return text.String()
	case "confluent/type/decimal.proto", "confluent/types/decimal.proto":
		return header + `confluent.type; message Decimal { bytes value = 1; uint32 precision = 2; int32 scale = 3; }`
	case "confluent/type/variant.proto":
		return header + `confluent.type; message Variant { bytes metadata = 1; bytes value = 2; }`
	}
	if name, ok := strings.CutPrefix(path, "google/type/"); ok && googleType(name) != "" {
		return header + "google.type; " + googleType(name)
	}
	return ""
}

func googleType(file string) string {
	switch file {
	case "calendar_period.proto":
		return enumText("CalendarPeriod", "CALENDAR_PERIOD_UNSPECIFIED DAY WEEK FORTNIGHT MONTH QUARTER HALF YEAR")
	case "color.proto":
		return `import "google/protobuf/wrappers.proto";
			message Color { float red = 1; float green = 2; float blue = 3; google.protobuf.FloatValue alpha = 4; }`
	case "date.proto":
		return `message Date { int32 year = 1; int32 month = 2; int32 day = 3; }`
	case "datetime.proto":
		return `import "google/protobuf/duration.proto";
			message DateTime {
				int32 year = 1; int32 month = 2; int32 day = 3; int32 hours = 4; int32 minutes = 5; int32 seconds = 6; int32 nanos = 7;
				oneof time_offset { google.protobuf.Duration utc_offset = 8; TimeZone time_zone = 9; }
			}
			message TimeZone { string id = 1; string version = 2; }`
	case "dayofweek.proto":
		return enumText("DayOfWeek", "DAY_OF_WEEK_UNSPECIFIED MONDAY TUESDAY WEDNESDAY THURSDAY FRIDAY SATURDAY SUNDAY")
	case "decimal.proto":
		return `message Decimal { string value = 1; }`
	case "expr.proto":
		return `message Expr { string expression = 1; string title = 2; string description = 3; string location = 4; }`
	case "fraction.proto":
		return `message Fraction { int64 numerator = 1; int64 denominator = 2; }`
	case "interval.proto":
		return `import "google/protobuf/timestamp.proto";
			message Interval { google.protobuf.Timestamp start_time = 1; google.protobuf.Timestamp end_time = 2; }`
	case "latlng.proto":
		return `message LatLng { double latitude = 1; double longitude = 2; }`
	case "localized_text.proto":
		return `message LocalizedText { string text = 1; string language_code = 2; }`
	case "money.proto":
		return `message Money { string currency_code = 1; int64 units = 2; int32 nanos = 3; }`
	case "month.proto":
		return enumText("Month", "MONTH_UNSPECIFIED JANUARY FEBRUARY MARCH APRIL MAY JUNE JULY AUGUST SEPTEMBER OCTOBER NOVEMBER DECEMBER")
	case "phone_number.proto":
		return `message PhoneNumber {
				message ShortCode { string region_code = 1; string number = 2; }
				oneof kind { string e164_number = 1; ShortCode short_code = 2; }
				string extension = 3;
			}`
	case "postal_address.proto":
		return `message PostalAddress {
				int32 revision = 1; string region_code = 2; string language_code = 3; string postal_code = 4; string sorting_code = 5;
				string administrative_area = 6; string locality = 7; string sublocality = 8; repeated string address_lines = 9;
				repeated string recipients = 10; string organization = 11;
			}`
	case "quaternion.proto":
		return `message Quaternion { double x = 1; double y = 2; double z = 3; double w = 4; }`
	case "timeofday.proto":
		return `message TimeOfDay { int32 hours = 1; int32 minutes = 2; int32 seconds = 3; int32 nanos = 4; }`
	}
	return ""
}

// enumText declares an enum whose values count from zero.
func enumText(name, values string) string {
	var text strings.Builder
	text.WriteString("enum " + name + " {")
	for i, value := range strings.Fields(values) {
		fmt.Fprintf(&text, " %s = %d;", value, i)
	}
	return text.String() + " }"
}
