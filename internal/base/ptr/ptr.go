// Package ptr converts between nullable fields and values whose zero value means "none".
package ptr

// Value returns *p, or the zero value if p is nil.
func Value[T any](p *T) (value T) {
	if p != nil {
		value = *p
	}
	return value
}

// OrNil returns a pointer to a copy of text, or nil if text is empty.
func OrNil(text string) *string {
	if text == "" {
		return nil
	}
	return new(text)
}

// Equal reports whether two pointers are both nil or point to equal values.
func Equal[T comparable](a, b *T) bool { return a == b || (a != nil && b != nil && *a == *b) }
