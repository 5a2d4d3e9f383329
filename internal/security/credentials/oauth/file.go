package oauth

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"barnabas/internal/base/textfile"
)

// maxTokenSize limits a token file, a template and a response of the token endpoint.
const maxTokenSize = 1 << 20

// FromFile reads a token. It is called for each login, so the file can be replaced.
func FromFile(path string) (string, error) {
	token, err := readText(path)
	if err != nil {
		return "", err
	}
	if !wellFormed(token) {
		return "", fmt.Errorf("%s does not contain exactly one token", path)
	}
	return token, nil
}

// readText returns a file without its byte-order mark and surrounding space. It stops after maxTokenSize+1 bytes.
func readText(path string) (string, error) {
	f, err := os.Open(path)
	if err != nil {
		return "", err
	}
	data, err := io.ReadAll(io.LimitReader(f, maxTokenSize+1))
	if err := errors.Join(err, f.Close()); err != nil {
		return "", err
	}
	text, err := textfile.Decode(data)
	if err != nil {
		return "", fmt.Errorf("%s: %w", path, err)
	}
	return strings.TrimSpace(string(text)), nil
}

func wellFormed(token string) bool {
	return token != "" && len(token) <= maxTokenSize && !strings.ContainsFunc(token, func(r rune) bool { return r <= ' ' || r > '~' })
}
