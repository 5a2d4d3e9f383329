package membership

// Pending is how many assignments the controller has not confirmed.
func (a *Assignments) Pending() int {
	a.mu.Lock()
	defer a.mu.Unlock()
	return len(a.waiting) + len(a.sent)
}
