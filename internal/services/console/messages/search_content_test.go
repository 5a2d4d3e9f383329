package messages_test

import (
	"fmt"
	"slices"
	"testing"

	"barnabas/client"
)

func offsets(messages []message) (list []int64) {
	for _, m := range messages {
		list = append(list, m.Offset)
	}
	return list
}

func TestFiltersSeeContentAndNotItsRendering(t *testing.T) {
	t.Parallel()
	c, producer := start(t, 1, nil)
	contents := []string{
		0:  `{"name": "M\u00fcller"}`,
		1:  "latin1 \xff",
		2:  "M\xfcller",
		3:  "Mu\u0308ller",
		4:  `{"inner": "{\"name\": \"M\\u00dcLLER\"}"}`,
		5:  "\xff\xfeM\x00\xfc\x00l\x00l\x00e\x00r\x00",
		6:  `{"url": "a\/b", "say": "\"hi\"", "face": "\ud83d\ude00"}`,
		7:  "ΟΔΟΣ Straße \u212Aelvin İzmir",
		8:  "\x00\x01\x02 Müller \x03",
		9:  `C:\u00fcller is no JSON`,
		10: "\x81\xa4data\xc4\x08embedded", // MessagePack with a binary field
	}
	write(t, producer, len(contents), func(i int) client.ProducerRecord {
		data := []byte(contents[i])
		return client.ProducerRecord{Key: data, Value: data, Headers: []client.Header{{Key: "h", Value: data}}}
	})
	for _, test := range []struct {
		pattern string
		regex   bool
		want    []int64
	}{
		{"Müller", false, []int64{0, 2, 3, 4, 5, 8}}, {"ÜLLER", false, []int64{0, 2, 3, 4, 5, 8}}, {"(?i)müller", true, []int64{0, 2, 3, 4, 5, 8}},
		{"latin1", false, []int64{1}}, {"latin[0-9]", true, []int64{1}}, {"3120ff", false, []int64{1}}, {`M\u00fc`, false, []int64{0}},
		{"a/b", false, []int64{6}}, {`""hi""`, false, []int64{6}}, {"😀", false, []int64{6}}, {"embedded", false, []int64{10}},
		{"οδος", false, []int64{7}}, {"STRASSE", false, []int64{7}}, {"kelvin", false, []int64{7}}, {"izmir", false, []int64{7}},
		{"Muller", false, nil},
	} {
		for _, part := range []string{"key", "value", "header"} {
			if got := offsets(search(t, c, object{"from": "oldest", part: test.pattern, "regex": test.regex}).Messages); !slices.Equal(got, test.want) {
				t.Errorf("%s %q: found %v, want %v", part, test.pattern, got, test.want)
			}
		}
	}
	if got := fmt.Sprint(offsets(search(t, c, object{"from": "oldest", "header": "h=müller"}).Messages)); got != "[2 3 5]" {
		t.Errorf("a header with its name: found %s", got)
	}
}
