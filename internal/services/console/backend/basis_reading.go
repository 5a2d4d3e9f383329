package backend

// RequireRead is Require for a basis that takes requests of its own to read. It calls read only if
// the change has a condition.
func (r *Request) RequireRead(subject string, read func() (Basis, error)) error {
	if r.Header.Get("If-Match") == "" {
		return nil
	}
	current, err := read()
	if err != nil {
		return err
	}
	return r.Require(current, subject)
}
