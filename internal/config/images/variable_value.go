package images

import (
	"strings"

	"barnabas/internal/base/properties"
)

// propertyValue returns what the variable's value means after "key=" in a properties file, which is
// where the images write it. A line break without a backslash stays in the value; in the images it
// would cut the value short. Errors do not quote the value, which may be a secret.
func (t *translation) propertyValue(v variable) (string, error) {
	if t.literal || !strings.ContainsAny(v.value, "\\\r\n") {
		return v.value, nil
	}
	text := strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(v.value)
	list, err := properties.Parse([]byte("key=" + text))
	if err == nil && len(list) > 1 {
		for _, p := range list[1:] {
			if t.in.IsKnown(p.Key) {
				return "", v.origin().Errorf("line %d of the value sets %s: give that key its own variable", p.Line, p.Key)
			}
		}
		list, err = properties.Parse([]byte("key=" + escapeLineBreaks(text)))
	}
	if err != nil {
		return "", v.origin().Errorf(`the value follows the syntax of a properties file, in which \u needs four hexadecimal digits: write a backslash as \\`)
	}
	return list[0].Value, nil
}

// escapeLineBreaks escapes the line breaks that no backslash continues.
func escapeLineBreaks(text string) string {
	var b strings.Builder
	for line := range strings.Lines(text) {
		body, broken := strings.CutSuffix(line, "\n")
		if backslashes := len(body) - len(strings.TrimRight(body, `\`)); broken && backslashes%2 == 0 {
			line = body + `\n`
		}
		b.WriteString(line)
	}
	return b.String()
}
