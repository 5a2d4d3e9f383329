package protofiles

import (
	"fmt"

	"barnabas/internal/formats/schemas/protobuf"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// maxFitDepth bounds how often CheckFit reads a byte.
const maxFitDepth = 16

// CheckFit returns an error if data, which decodes as a message, is probably another one: it has
// fields but none that the message declares, or a declared field has another wire type. Further
// fields alone are no error, because a newer version of the message adds them.
func CheckFit(m protoreflect.MessageDescriptor, data []byte) error {
	declared, err := checkFields(m, data, maxFitDepth)
	if err == nil && declared == 0 && len(data) > 0 {
		return fmt.Errorf("the data is probably not a %s, which has none of its fields", m.FullName())
	}
	return err
}

// checkFields counts the values of declared fields and of extensions.
func checkFields(m protoreflect.MessageDescriptor, data []byte, levels int) (declared int, err error) {
	for len(data) > 0 && levels > 0 && err == nil {
		number, t, size := protowire.ConsumeField(data)
		if size < 0 {
			break // in a value that a later one replaces, or else decoding would have failed
		}
		_, _, tagSize := protowire.ConsumeTag(data)
		f := m.Fields().ByNumber(number)
		if f != nil || m.ExtensionRanges().Has(number) {
			declared++
		}
		switch {
		case f == nil:
		case t != protobuf.WireType(f.Kind()) && (t != protowire.BytesType || !f.IsList()):
			err = fmt.Errorf("the data is probably another message: its field %d does not have the type of %s", number, f.FullName())
		case f.Kind() == protoreflect.MessageKind:
			nested, _ := protowire.ConsumeBytes(data[tagSize:])
			_, err = checkFields(f.Message(), nested, levels-1)
		}
		data = data[size:]
	}
	return declared, err
}
