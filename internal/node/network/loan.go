package network

import (
	"errors"

	"barnabas/internal/base/vfs"
)

// errRecalled is why a connection ends whose client keeps lent memory from others.
var errRecalled = errors.New("a response with remote records was not read, and other readers need its memory")

// borrow lets the owner of a file in lent memory end the connection to get it back. That memory
// has its owner's limit, so the backlog does not count it.
func (c *Conn) borrow(f *vfs.Shared) {
	if loan, ok := f.File.(vfs.Loan); ok {
		loan.OnRecall(c.recall)
	}
}

func (c *Conn) recall() {
	c.server.stats.Unread.Add(1)
	c.setReason(errRecalled)
	c.close()
}

// sendLoan sends the next part of o.file straight from its memory.
func (o *outbound) sendLoan(t transport, p patience, loan vfs.Loan) (int64, error) {
	o.first[0] = loan.Bytes()[o.file.Off:][:o.file.N]
	n, err := t.write(o.first[:], o.next < len(o.pieces), p)
	o.first[0] = nil
	o.sentFile(int64(n))
	return int64(n), err
}
