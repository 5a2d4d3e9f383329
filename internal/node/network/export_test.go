package network

// held is the number of bytes of all connections.
func (b *backlog) held() int64 {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.total
}
