package extjson

import "testing"

func TestTextSurvivesParsingAndWriting(t *testing.T) {
	for format, text := range map[Format]string{
		{Mode: Strict, Compact: true}: `{"_id": {"$oid": "0102030405060708090a0b0c"},"a": [1,{"$numberLong": "2"},2.5,NaN],"d": {"$date": -1},"b": {"$binary": "AQ==","$type": "80"},"r": {"$regex": "a","$options": "im"}}`,
		{Mode: Relaxed}:               `{"s": "é\n\ud83d\ude00", "d": {"$date": "2024-05-17T08:30:00.12Z"}, "n": {"$numberDecimal": "-1.50"}, "q": {"$type": "string"}}`,
		{Mode: Extended}:              `{"i": {"$numberInt": "1"}, "t": {"$timestamp": {"t": 4294967295, "i": 1}}, "c": {"$code": "x", "$scope": {"x": null}}}`,
	} {
		doc, err := ParseDocument(nil, text)
		if err != nil {
			t.Fatalf("%s: %v", text, err)
		}
		got, err := format.AppendDocument(nil, doc)
		if err != nil || string(got) != text {
			t.Errorf("got %s (%v)\nwant %s", got, err, text)
		}
	}
}
