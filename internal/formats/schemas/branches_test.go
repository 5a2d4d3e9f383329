package schemas_test

import (
	"testing"

	"barnabas/internal/formats/schemas"
)

// A and B refer to each other, and the reader's A cannot read the writer's. In the field a, another
// branch makes up for that. B has looked compatible while A was being compared, and must not stay so.
func TestAResultThatRestedOnAFailedComparisonIsWithdrawn(t *testing.T) {
	avroA := func(number string) string {
		return `{'type':'record','name':'A','fields':[{'name':'b','type':{'type':'record','name':'B','fields':[{'name':'a','type':['null','A']}]}},` +
			`{'name':'x','type':'` + number + `'}]}`
	}
	avro := func(a string) schemas.Schema {
		return mustParse(t, schemas.Avro, avroRecord("R", `{'name':'a','type':`+a+`},{'name':'b','type':'B'}`))
	}
	wantCompatibility(t, avro(`[`+avroA("int")+`,{'type':'record','name':'Any','aliases':['A'],'fields':[]}]`), avro(avroA("long")), "cannot read")

	const holdsA = `{'type':'object','properties':{'p':{'$ref':'#/definitions/A'}}}`
	json := func(a, number string) schemas.Schema {
		return mustParse(t, schemas.JSON, js(`{'properties':{'a':`+a+`,'b':{'$ref':'#/definitions/B'}},'definitions':{`+
			`'A':{'properties':{'b':{'$ref':'#/definitions/B'},'x':{'type':'`+number+`'}}},'B':{'properties':{'a':{'$ref':'#/definitions/A'}}}}}`))
	}
	wantCompatibility(t, json(`{'anyOf':[`+holdsA+`,{'type':'object'}]}`, "integer"), json(holdsA, "number"), "the type number")
}

func TestAValueMustMatchNoOtherBranchOfTheReadersOneOf(t *testing.T) {
	writer := mustParse(t, schemas.JSON, js(`{'type':'string'}`))
	for _, branches := range []string{`{'type':'string','maxLength':3},{'type':'string'}`, `{'type':'string'},{'type':'string','maxLength':3}`} {
		wantCompatibility(t, mustParse(t, schemas.JSON, js(`{'oneOf':[`+branches+`]}`)), writer, "may match both")
	}
}
