package expression

import (
	"bytes"
	"slices"

	"cel.dev/cel-go/common/ast"
	"cel.dev/cel-go/common/operators"
	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/ref"
	"cel.dev/cel-go/interpreter"
)

// outcomes has each comparison's result if the left side is less than, equal to and greater than the right.
var outcomes = map[string][3]bool{
	equalsFunction:          {false, true, false},
	notEqualsFunction:       {true, false, true},
	operators.Less:          {true, false, false},
	operators.LessEquals:    {true, true, false},
	operators.Greater:       {false, false, true},
	operators.GreaterEquals: {false, true, true},
}

// fieldComparison compares a field with a literal, as in value.total.amount > 100, which is what most
// filters are made of. It works on the field's JSON text and allocates nothing. If the field is missing or
// has another type than the literal, it leaves the work to the interpreter.
type fieldComparison struct {
	interpreter.InterpretableV2
	variable string
	path     []string
	outcomes [3]bool
	// The literal is a number if isNumber, and otherwise text.
	isNumber bool
	number   scientific
	text     []byte
}

// fieldComparisonOf returns nil for a call of another form.
func fieldComparisonOf(function string, args []ast.Expr) *fieldComparison {
	results, isComparison := outcomes[function]
	if !isComparison {
		return nil
	}
	c := &fieldComparison{outcomes: results}
	switch literal := args[1].AsLiteral().(type) {
	case types.String:
		c.text = []byte(literal)
	case types.Int, decimal:
		d, _ := asDecimal(literal)
		c.isNumber = true
		c.number = d.scientific()
	default:
		return nil
	}
	field := args[0]
	for field.Kind() == ast.SelectKind && !field.AsSelect().IsTestOnly() {
		c.path = slices.Insert(c.path, 0, field.AsSelect().FieldName())
		field = field.AsSelect().Operand()
	}
	if field.Kind() != ast.IdentKind || len(c.path) == 0 {
		return nil
	}
	c.variable = field.AsIdent()
	return c
}

func (c *fieldComparison) Exec(frame *interpreter.ExecutionFrame) ref.Val {
	variable, _ := frame.ResolveName(c.variable)
	if root, ok := variable.(*object); ok {
		if order, ok := c.compare(root); ok {
			return types.Bool(c.outcomes[order+1])
		}
	}
	return c.InterpretableV2.Exec(frame)
}

func (c *fieldComparison) compare(root *object) (order int, ok bool) {
	text := root.member(c.path[0])
	for _, name := range c.path[1:] {
		if text == nil || text[0] != '{' {
			return 0, false
		}
		inner := object{document: root.document, text: text}
		text = inner.member(name)
	}
	root.meter.charge(stepCost + len(text) + len(c.text) + c.number.length())
	switch {
	case text == nil:
	case c.isNumber && (text[0] == '-' || text[0]-'0' <= 9):
		return decimal(text).scientific().compare(c.number), true
	case !c.isNumber && text[0] == '"':
		return bytes.Compare(unquote(text), c.text), true
	}
	return 0, false
}
