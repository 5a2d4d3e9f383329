package vfs

// Loan is a read-only File whose bytes are in memory that its owner has lent. A holder may use them
// without a copy until it releases the file.
type Loan interface {
	File
	// Bytes returns the whole content. It must not be changed.
	Bytes() []byte
	// OnRecall sets what the owner calls, under no lock, if the loan has lasted too long and others
	// need the memory. recall must cause the release soon. It may be called just after the release.
	OnRecall(recall func())
}
