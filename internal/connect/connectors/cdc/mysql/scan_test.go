package mysql

import (
	"strings"
	"testing"

	"barnabas/internal/connect/connectors/cdc/mysql/ddl"
)

func tableOf(columns string) *ddl.Table {
	return ddl.Parse("create table t ("+columns+")", "d", 0)[0].Table
}

func TestPositionWithoutBytesIsUsedOnlyIfItIsExact(t *testing.T) {
	s := scan{table: tableOf("n int, s varchar(5) charset cp932, u varchar(5) charset utf8mb4"), key: []string{"n", "s", "u"}}
	for position, want := range map[string]string{
		"1|纊|é|cp932:\xed\x40": "1 _cp932 X'ed40' _utf8mb4 X'c3a9'",
		"1|a|é":                "1 _utf8mb4 X'61' _utf8mb4 X'c3a9'",
		"1|纊|é":                "",
		"1|?|é":                "",
		"1|a|é|gbk:a":          "",
		"1|a":                  "",
	} {
		if got := strings.Join(s.literals(strings.Split(position, "|")), " "); got != want {
			t.Errorf("%q: got %s, want %s", position, got, want)
		}
	}
}
