package config

// Audit configures the audit log.
type Audit struct {
	// File is a path or "stdout". Without it there is no audit log.
	File string `key:"barnabas.audit.file"`
	// FileBytes is the size at which the file is rotated; -1 is never.
	FileBytes int64 `key:"barnabas.audit.file.bytes"`
}
