package offsetgap

import "testing"

func TestEndIsTheDocumentedText(t *testing.T) {
	end := End{Records: 100, Next: 1000100}
	if got, ok := DecodeEnd("1 100 1000100"); !ok || got != end || end.Encode() != "1 100 1000100" {
		t.Errorf("decoded %v, %t, and encoded %q", got, ok, end.Encode())
	}
	for _, text := range []string{"", "2 1 2", "1 1", "1 1 2 3", "1 x 2", "1 0 x", "1 -1 2", "1 3 2", "1 0 35184372088833"} {
		if got, ok := DecodeEnd(text); ok {
			t.Errorf("%q is decoded as %v", text, got)
		}
	}
}

func FuzzDecodeEnd(f *testing.F) {
	f.Add("1 100 1000100")
	f.Fuzz(func(t *testing.T, text string) {
		end, _ := DecodeEnd(text)
		again, ok := DecodeEnd(end.Encode())
		if !ok || again != end || end.Records < 0 || end.Next < end.Records {
			t.Errorf("%q is decoded as %v, and then as %v", text, end, again)
		}
	})
}
