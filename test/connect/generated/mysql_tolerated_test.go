package generated

import (
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"strings"

	"barnabas/test/connect/generated/script"
)

// toleratedInMySQL continues tolerated for MySQL and MariaDB. Each case knows the value that Barnabas must have.
func toleratedInMySQL(d difference) (script.Rule, bool) {
	isValue := slices.Contains(d.path, "payload")
	isDefault := !isValue && d.path[len(d.path)-1] == "default"
	switch {
	case isDefault && (d.isMisreadDefault() || d.isClampedDefault()):
		return script.DebeziumDefault, true
	case isValue && d.op == "r" && d.defines(`^DOUBLE\(7,3\)`) && number(d.ours) == storedWithThreeDecimals(number(d.theirs)):
		return script.DebeziumScaledDouble, true
	case isValue && d.op != "r" && d.defines(`\bcp932`) && cp932AsGB2312.Replace(fmt.Sprint(d.ours)) == d.theirs:
		return script.DebeziumCharset, true
	}
	return script.Rule{}, false
}

// misreadDefaults are definitions with the default that the server stores and the one that Debezium has.
var misreadDefaults = []struct {
	definition   string
	ours, theirs any
}{
	{definition: `DEFAULT N'n'$`, ours: "n", theirs: "N'n'"},
	{definition: `^DATE DEFAULT '2001-2-3'$`, ours: json.Number("11356"), theirs: nil},
	{definition: `^BIT\(2\) DEFAULT 3$`, ours: "Aw==", theirs: nil},
}

func (d difference) isMisreadDefault() bool {
	for _, m := range misreadDefaults {
		if d.ours == m.ours && d.theirs == m.theirs && d.defines(m.definition) {
			return true
		}
	}
	return false
}

// isClampedDefault reports whether Debezium has 2^63-1 for a larger default, which is negative in the rows of both.
func (d difference) isClampedDefault() bool {
	text, _ := d.ours.(json.Number)
	n, err := text.Int64()
	return err == nil && n < 0 && d.theirs == json.Number("9223372036854775807") && d.defines(fmt.Sprintf(`DEFAULT '?%d'?$`, uint64(n)))
}

// storedWithThreeDecimals returns what the servers store in a DOUBLE(M,3). They round the fraction apart from the whole part.
func storedWithThreeDecimals(n float64) float64 {
	whole := math.Floor(n)
	return whole + math.RoundToEven((n-whole)*1000)/1000
}

// cp932AsGB2312 reads the bytes of the letters that scripts use in cp932 as GB 2312, in which ｱ starts a pair of bytes.
var cp932AsGB2312 = strings.NewReplacer("ｱｱ", "北", "ｱ表", "\ufffd\\", "ｱ①", "\ufffd@", "ｱ", "\ufffd", "表", "\ufffd\\", "①", "\ufffd@")
