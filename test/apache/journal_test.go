package apache

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
)

// journal holds the latest verdict on each method. It appends each to a file, from which an interrupted run continues.
type journal struct {
	mu       sync.Mutex
	file     *os.File          // guarded by mu
	verdicts map[string]result // guarded by mu
	err      error             // guarded by mu; of the writes
}

func openJournal(path string) (*journal, error) {
	file, err := os.OpenFile(path, os.O_CREATE|os.O_RDWR|os.O_APPEND, 0o644)
	if err != nil {
		return nil, err
	}
	j := &journal{file: file, verdicts: map[string]result{}}
	text, err := io.ReadAll(file)
	for line := range strings.Lines(string(text)) {
		verdict, parseErr := parseResult(strings.TrimSuffix(line, "\n"))
		j.verdicts[verdict.name] = verdict
		err = errors.Join(err, parseErr)
	}
	if err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return j, nil
}

func (j *journal) record(verdict result) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.verdicts[verdict.name] = verdict
	_, err := fmt.Fprintln(j.file, verdict)
	j.err = errors.Join(j.err, err)
}

// verdict has an empty status if the method has not run.
func (j *journal) verdict(className, method string) result {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.verdicts[className+"."+method]
}

func (j *journal) close() error {
	j.mu.Lock()
	defer j.mu.Unlock()
	return errors.Join(j.err, j.file.Close())
}
