package short

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"golang.org/x/term"

	"barnabas/internal/base/textfile"
	"barnabas/internal/cli/progress"
	"barnabas/internal/cli/tool"
)

// maxAnswerBytes limits an answer or a password.
const maxAnswerBytes = 64 << 10

// Confirm shows what a command is about to do to which cluster, and returns nil if it may go on.
// action completes the sentence "This will ...", and each detail gets a line.
func (c *Call) Confirm(action string, details ...string) error {
	cluster, err := c.Cluster()
	if err != nil {
		return err
	}
	return c.ConfirmLocal(fmt.Sprintf("%s on %s", action, cluster), details...)
}

// ConfirmInRegistry is Confirm for an action that changes the schema registry.
func (c *Call) ConfirmInRegistry(action string, details ...string) error {
	registry, err := c.Registry()
	if err != nil {
		return err
	}
	action += " in the registry " + registry.Address()
	if c.cluster.Name != "" {
		action += " (profile " + c.cluster.Name + ")"
	}
	return c.ConfirmLocal(action, details...)
}

// ConfirmLocal is Confirm for an action that changes no cluster.
func (c *Call) ConfirmLocal(action string, details ...string) error {
	end := "."
	if len(details) > 0 {
		end = ":"
	}
	c.Errorf("This will %s%s\n", tool.Printable(action), end)
	for _, detail := range details {
		c.Errorf("  %s\n", tool.Printable(detail))
	}
	if c.Has("yes") {
		return nil
	}
	return c.askToContinue()
}

// AskToContinue is the question of Confirm, for a tool that is no short command and has not been given --yes.
func AskToContinue(o tool.IO) error {
	return (&Call{IO: o, terminal: isInteractive(o)}).askToContinue()
}

func isInteractive(o tool.IO) bool {
	return progress.IsTerminal(o.Stdin) && progress.IsTerminal(o.Stderr)
}

func (c *Call) askToContinue() error {
	if !c.terminal {
		return WithExit(ExitNotConfirmed, errors.New("nothing was changed: there is no terminal to ask on; add --yes to confirm"))
	}
	c.Errorf("Continue? [y/N] ")
	answer, err := c.await(c.readLine)
	if err != nil {
		return err
	}
	answer = strings.ToLower(strings.TrimSpace(answer))
	if answer != "y" && answer != "yes" {
		return WithExit(ExitNotConfirmed, errors.New("nothing was changed"))
	}
	return nil
}

// Password asks for a password on the terminal, without echo. Without a terminal it returns the
// first line of standard input. An empty password is an error.
func (c *Call) Password(prompt string) (string, error) {
	read := c.readPipedLine
	if f, ok := c.Stdin.(*os.File); ok && term.IsTerminal(int(f.Fd())) {
		fd := int(f.Fd())
		state, err := term.GetState(fd)
		if err != nil {
			return "", err
		}
		// After Ctrl-C the read is abandoned, and would leave the echo off.
		defer func() { _ = term.Restore(fd, state) }()
		c.Errorf("%s: ", tool.Printable(prompt))
		defer c.Errorf("\n")
		read = func() (string, error) {
			password, err := term.ReadPassword(fd)
			return string(password), err
		}
	}
	password, err := c.await(read)
	if err == nil && password == "" {
		return "", Usagef("the password is empty")
	}
	return password, err
}

func (c *Call) readLine() (string, error) {
	line, err := bufio.NewReader(io.LimitReader(c.Stdin, maxAnswerBytes)).ReadString('\n')
	if errors.Is(err, io.EOF) {
		return line, nil
	}
	return line, err
}

// readPipedLine returns the first line of an input that may be a file which Windows saved.
func (c *Call) readPipedLine() (string, error) {
	data, err := io.ReadAll(io.LimitReader(c.Stdin, maxAnswerBytes))
	if err != nil {
		return "", err
	}
	text, err := textfile.Decode(data)
	line, _, _ := strings.Cut(string(text), "\n")
	return strings.TrimSuffix(line, "\r"), err
}

// await returns the result of read, or an error once the command is interrupted. A read of
// standard input cannot be canceled, so its goroutine then ends with the process.
func (c *Call) await(read func() (string, error)) (string, error) {
	type result struct {
		text string
		err  error
	}
	done := make(chan result, 1)
	go func() {
		text, err := read()
		done <- result{text: text, err: err}
	}()
	select {
	case r := <-done:
		return r.text, r.err
	case <-c.Context.Done():
		return "", c.Context.Err()
	}
}
