package backups

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"barnabas/internal/backup/standby"
	"barnabas/internal/backup/standby/quiesce"
	"barnabas/internal/cli/options"
	"barnabas/internal/cli/progress"
	"barnabas/internal/cli/tool"
)

// maxAnswerBytes limits the answer to a question.
const maxAnswerBytes = 1024

// plannedOptions returns the names of the options that need --source.
func plannedOptions() []string {
	return []string{"source-config", "deny-writes", "no-deny-writes", "writers-stopped", "idle-time", "remove-members"}
}

// readSourceOptions sets the options that say how a promotion treats its source.
func readSourceOptions(set *options.Set, o *standby.PromotionOptions) error {
	o.WritersStopped = set.Has("writers-stopped")
	o.RemoveMembers = set.Has("remove-members")
	o.ConfirmedCluster = set.Get("confirm-cluster")
	switch {
	case set.Has("deny-writes"):
		o.Denial = standby.DenyAlways
	case set.Has("no-deny-writes"):
		o.Denial = standby.DenyNever
	}
	failures := []error{tool.Excludes(set, "deny-writes", "no-deny-writes")}
	o.SourceConnection = []string{"--bootstrap-server", set.Get("source")}
	if set.Has("source-config") {
		// The command that removes the denials may be pasted in another directory.
		file, err := filepath.Abs(set.Get("source-config"))
		failures = append(failures, err)
		o.SourceConnection = append(o.SourceConnection, "--command-config", file)
	}
	if set.Has("idle-time") {
		var err error
		o.IdleTime, err = time.ParseDuration(set.Get("idle-time"))
		if err != nil || o.IdleTime < quiesce.MinIdleTime {
			failures = append(failures, fmt.Errorf("--idle-time must be a duration of at least %v", quiesce.MinIdleTime))
		}
	}
	return errors.Join(failures...)
}

// confirmOnTerminal returns the Confirm of a promotion, which is nil without a terminal. The session's standard
// error is wrapped for the progress line, so it is that of the process which must be a terminal.
func confirmOnTerminal(s *session) func(question string, details []string) error {
	if !progress.IsTerminal(s.Stdin) || !progress.IsTerminal(os.Stderr) {
		return nil
	}
	return s.confirm
}

// confirm asks a question, and returns nil if the answer is yes. After an interruption it leaves the read to end
// with the process.
func (s *session) confirm(question string, details []string) error {
	for _, line := range details {
		s.Errorf("%s\n", tool.Printable(line))
	}
	s.Errorf("%s [y/N]\n", tool.Printable(question))
	s.Progressf("waiting for y or n")
	answers := make(chan string, 1)
	go func() {
		line, _ := bufio.NewReader(io.LimitReader(s.Stdin, maxAnswerBytes)).ReadString('\n') // An input that ends is a no.
		answers <- strings.ToLower(strings.TrimSpace(line))
	}()
	select {
	case <-s.Context.Done():
		return s.Context.Err()
	case answer := <-answers:
		if answer != "y" && answer != "yes" {
			return errors.New("the answer was not yes")
		}
		return nil
	}
}
