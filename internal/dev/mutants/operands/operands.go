package main

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"barnabas/internal/base/mutation"
	"barnabas/internal/dev/gitdiff"
)

// operand is a boolean expression that mutants change.
type operand struct {
	start, end token.Position
	text       string
	// operator joins it to the other operands. It is token.ILLEGAL if there are none.
	operator token.Token
}

// instrument returns the operands in some lines of one package, and the source in which each has a
// switch. An operand's number in that source is its index.
func instrument(lines gitdiff.Changes) (all []operand, files mutation.Overlay, err error) {
	files = mutation.Overlay{}
	for _, name := range slices.Sorted(maps.Keys(lines)) {
		source, err := os.ReadFile(name)
		if err != nil {
			return nil, nil, err
		}
		f := finder{positions: token.NewFileSet(), source: string(source), lines: lines[name]}
		parsed, err := parser.ParseFile(f.positions, name, source, parser.ParseComments|parser.SkipObjectResolution)
		if err != nil {
			return nil, nil, err
		}
		if ast.IsGenerated(parsed) {
			continue
		}
		ast.Inspect(parsed, f.visit)
		slices.SortFunc(f.found, outerFirst)
		path, err := filepath.Abs(name)
		if err != nil {
			return nil, nil, err
		}
		files[path] = withSwitches(f.source, f.found, len(all))
		all = append(all, f.found...)
		files[filepath.Join(filepath.Dir(path), switchFile)] = switchSource(parsed.Name.Name, len(all))
	}
	return all, files, nil
}

func outerFirst(a, b operand) int {
	return cmp.Or(a.start.Offset-b.start.Offset, b.end.Offset-a.end.Offset)
}

// finder collects the operands of one file.
type finder struct {
	positions *token.FileSet
	source    string
	lines     []gitdiff.Lines
	found     []operand
}

func (f *finder) visit(node ast.Node) bool {
	switch n := node.(type) {
	case *ast.GenDecl:
		return n.Tok != token.CONST // a constant cannot call the switch
	case *ast.IfStmt:
		f.addCondition(n.Cond)
	case *ast.ForStmt:
		f.addCondition(n.Cond)
	case *ast.SwitchStmt:
		if n.Tag == nil {
			for _, clause := range n.Body.List {
				f.addCase(clause.(*ast.CaseClause).List)
			}
		}
	case *ast.BinaryExpr:
		if operatorOf(n) != token.ILLEGAL {
			f.addOperand(n.X, n.Op)
			f.addOperand(n.Y, n.Op)
		}
	}
	return true
}

// operatorOf returns the && or || of an expression, or token.ILLEGAL.
func operatorOf(e ast.Expr) token.Token {
	binary, isBinary := ast.Unparen(e).(*ast.BinaryExpr)
	if isBinary && (binary.Op == token.LAND || binary.Op == token.LOR) {
		return binary.Op
	}
	return token.ILLEGAL
}

func (f *finder) addCase(list []ast.Expr) {
	if len(list) == 1 {
		f.addCondition(list[0])
		return
	}
	for _, e := range list {
		f.addOperand(e, token.LOR)
	}
}

// addCondition adds a condition that has no operands of its own.
func (f *finder) addCondition(e ast.Expr) {
	if e != nil {
		f.addOperand(e, token.ILLEGAL)
	}
}

// addOperand leaves out the "a && b" of "a && b && c", which is no operand to a reader.
func (f *finder) addOperand(e ast.Expr, operator token.Token) {
	if inner := operatorOf(e); inner != token.ILLEGAL && (inner == operator || operator == token.ILLEGAL) {
		return
	}
	o := operand{start: f.positions.Position(e.Pos()), end: f.positions.Position(e.End()), operator: operator}
	o.text = strings.Join(strings.Fields(f.source[o.start.Offset:o.end.Offset]), " ")
	if slices.ContainsFunc(f.lines, gitdiff.Lines{First: o.start.Line, Last: o.end.Line}.Overlaps) {
		f.found = append(f.found, o)
	}
}

// withSwitches wraps operands, of which outer ones come first, in calls of the switch. Every line keeps
// its number. The comparison makes the result untyped, so that it also fits a named boolean type.
func withSwitches(source string, operands []operand, firstNumber int) string {
	insertions := map[int]string{} // by offset
	for i, o := range operands {
		insertions[o.start.Offset] += fmt.Sprintf("(plantedOperand(%d, bool(", firstNumber+i)
		insertions[o.end.Offset] += ")) == true)"
	}
	var out strings.Builder
	copied := 0
	for _, offset := range slices.Sorted(maps.Keys(insertions)) {
		out.WriteString(source[copied:offset])
		out.WriteString(insertions[offset])
		copied = offset
	}
	return out.String() + source[copied:]
}
