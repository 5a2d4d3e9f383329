package tool

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"barnabas/internal/base/sorting"
)

// Distinct returns the items without repetitions, in the order of their first occurrence.
func Distinct[T comparable](items []T) []T {
	var out []T
	seen := map[T]bool{}
	for _, item := range items {
		if !seen[item] {
			out = append(out, item)
		}
		seen[item] = true
	}
	return out
}

// Duplicates returns the items that occur more than once, each once.
func Duplicates[T comparable](items []T) []T {
	var out []T
	seen := map[T]int{}
	for _, item := range items {
		seen[item]++
		if seen[item] == 2 {
			out = append(out, item)
		}
	}
	return out
}

func JoinAll[T any](items []T, separator string) string {
	words := make([]string, len(items))
	for i, item := range items {
		words[i] = fmt.Sprint(item)
	}
	return strings.Join(words, separator)
}

func SortedSet[T cmp.Ordered](items []T) []T {
	return slices.Compact(sorting.Sorted(slices.Values(items)))
}

func WithoutIDs(ids, excluded []int32) []int32 {
	return slices.DeleteFunc(slices.Clone(ids), func(id int32) bool { return slices.Contains(excluded, id) })
}

func JoinIDs(ids []int32) string {
	return JoinAll(ids, ",")
}

// SplitList splits a command-line value and drops empty items at its end, as Java's
// String.split does, so that a trailing separator is accepted.
func SplitList(text, separator string) []string {
	return DropTrailingBlanks(strings.Split(text, separator))
}

// DropTrailingBlanks removes the blank items at the end of a list, except the first item.
func DropTrailingBlanks(items []string) []string {
	for len(items) > 1 && strings.TrimSpace(items[len(items)-1]) == "" {
		items = items[:len(items)-1]
	}
	return items
}

// NumberFormatError is the error for a word that should be a number.
func NumberFormatError(word string) error {
	return NewFailure("java.lang.NumberFormatException", fmt.Sprintf("For input string: %q", word))
}
