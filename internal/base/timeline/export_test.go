package timeline

// InFlight is how many changes are neither committed nor undone.
func (r *Registry) InFlight() int { return len(r.changes) }
