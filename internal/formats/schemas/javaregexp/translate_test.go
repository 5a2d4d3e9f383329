package javaregexp

import (
	"errors"
	"regexp"
	"strings"
	"testing"
)

// Package schemas compares matches with those of Java.
func TestPatternsWithoutBacktrackingStayLinear(t *testing.T) {
	for _, pattern := range []string{`^[a-z&&[^b]]+\_$`, `(?i)\p{Alpha}{2,}?`, `\Q(\E.`, `[^\s\S]`, `(?<year>\d{4})`} {
		translated, err := Translate(pattern)
		if err == nil {
			_, err = regexp.Compile(translated)
		}
		if err != nil {
			t.Errorf("%s: %v", pattern, err)
		}
	}
}

func TestRefusedPatternsSayWhetherJavaRefusesThem(t *testing.T) {
	for pattern, want := range map[string]error{
		`(`: ErrSyntax, `)`: ErrSyntax, `[a`: ErrSyntax, `a**`: ErrSyntax, `a{2,1}`: ErrSyntax, `\`: ErrSyntax, `\u12`: ErrSyntax, `\k<x>`: ErrSyntax,
		`\X`: ErrUnsupported, `\p{InArrows}`: ErrUnsupported, strings.Repeat("[", 1000): ErrUnsupported, strings.Repeat(`\pL`, 1000): ErrUnsupported,
	} {
		if _, err := Translate(pattern); !errors.Is(err, want) {
			t.Errorf("%.20s: got %v, want %v", pattern, err, want)
		}
	}
}

func FuzzTranslate(f *testing.F) {
	f.Add(`^(?<n>[a-z&&[^b]]\p{L}){1,2}+\k<n>\Q.\E(?ix) \uD83D\uDE00\0101 # c`)
	f.Fuzz(func(t *testing.T, pattern string) {
		if _, err := Translate(pattern); err != nil && !errors.Is(err, ErrSyntax) && !errors.Is(err, ErrUnsupported) {
			t.Fatal(err)
		}
	})
}
