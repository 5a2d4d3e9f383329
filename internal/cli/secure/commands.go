package secure

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"

	"barnabas/internal/base/posix"
	"barnabas/internal/cli/options"
	"barnabas/internal/security/preset"
)

// Command is a subcommand, which works on the directory of an existing cluster.
type Command struct {
	Name    string
	Options *options.Set
	usage   string
	run     func(*session) error
}

// Commands returns the subcommands.
func Commands() []Command {
	flags := func(own ...options.Option) *options.Set {
		return options.New(append([]options.Option{
			valued("dir", "directory", "", "The directory that barnabas secure wrote."),
			valued("authority-key", "file", "", "The authority's key, if it is kept outside --dir."),
			valued("days", "count", "730", "How long new certificates are valid. None outlasts its authority."),
		}, own...)...)
	}
	return []Command{
		{Name: "add-node", run: addNode, usage: `--dir DIR --host HOST [--controller] [--id N] [--port PORT]

Writes the directory of a further node, with a certificate and a server.properties that is
derived from the first node's. It prints the commands that start the node.`, Options: flags(
			valued("host", "name", "", "The node's DNS name or IP address."),
			options.Option{Name: "controller", Help: "Make the node a controller as well as a broker."},
			valued("id", "number", "", "The node's id. (default: the highest in --dir + 1)"),
			valued("port", "port", "", "The client port. (default: the first node's, + 100 for each node on the same host)"))},
		{Name: "add-client", run: addClient, usage: `--dir DIR --name NAME

Writes a client certificate for the principal User:CN=NAME, with its client properties. The
listeners CONTROLLER and INTERNAL accept it, and ACLs say what it may do.`, Options: flags(
			valued("name", "name", "", "The certificate's common name: letters, digits, '.', '_' and '-'."))},
		{Name: "add-services", run: addServices, usage: `--dir DIR [--hosts HOST,...] [--port PORT]

Writes the directory services, with a certificate and the properties of a schema registry, a
Connect worker, a REST proxy and the console. They accept Kafka's users and follow their ACLs.
The cluster must be running, because the command creates the services' own users in it.`, Options: flags(
			valued("hosts", "list", "", "The names in the services' certificate. Clients use the first. (default: the first node's)"),
			valued("port", "port", "8080", "The console's port. The registry uses + 1, the proxy + 2 and the worker + 3."),
			valued("command-config", "file", "", "The client properties of an administrator. (default: admin.properties in --dir)"))},
		{Name: "renew", run: renew, usage: `--dir DIR [--id N [--host HOST]]

Gives the nodes, clients and services in the directory a new key and certificate, with the same
subject, names and authority. A running node loads the new file by itself.`, Options: flags(
			valued("id", "number", "", "Renew only this node's certificate."),
			valued("host", "name", "", "With --id: a further DNS name or IP address for the certificate."))},
		{Name: "change-authority", run: changeAuthority, usage: `--dir DIR --step trust|issue|retire

Replaces the certificate authority of a running cluster. Copy the changed files to all nodes
and clients after each step. No step needs or overwrites the old authority's key.`, Options: flags(
			valued("step", "step", "", "trust adds a new authority to ca.pem, issue signs all certificates with it, and retire removes the old one."))},
	}
}

// session is one run of a subcommand.
type session struct {
	dir  Dir
	set  *options.Set
	days int
	out  *strings.Builder
}

func (c Command) execute(out *strings.Builder) (err error) {
	switch {
	case len(c.Options.Rest()) > 0:
		return fmt.Errorf("unexpected argument %q: see barnabas secure %s --help", c.Options.Rest()[0], c.Name)
	case c.Options.Get("dir") == "":
		return fmt.Errorf("--dir is required: see barnabas secure %s --help", c.Name)
	}
	path, err := filepath.Abs(c.Options.Get("dir"))
	if err != nil {
		return err
	}
	s := &session{dir: Dir(path), set: c.Options, out: out}
	s.days, err = s.number("days", preset.AuthorityDays)
	if err != nil {
		return err
	}
	lock, err := os.Open(path)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, lock.Close()) }()
	// A file system without locks gives another error, which is no reason to stop.
	if errors.Is(posix.TryLock(int(lock.Fd())), syscall.EWOULDBLOCK) {
		return fmt.Errorf("another barnabas secure is changing %s", path)
	}
	return c.run(s)
}

// number returns an option's value from 1 to most, or 0 if it is absent and has no default.
func (s *session) number(name string, most int) (int, error) {
	text := s.set.Get(name)
	if text == "" && !s.set.Has(name) {
		return 0, nil
	}
	n, err := strconv.Atoi(text)
	if err != nil || n < 1 || n > most {
		return 0, fmt.Errorf("--%s must be a number from 1 to %d, not %q", name, most, text)
	}
	return n, nil
}

// host returns the value of --host.
func (s *session) host() (string, error) {
	host := strings.ToLower(s.set.Get("host"))
	if !isHost(host) {
		return "", fmt.Errorf("--host: %q is not the DNS name or IP address of a machine", host)
	}
	return host, nil
}

func (s *session) printf(format string, args ...any) { fmt.Fprintf(s.out, format, args...) }
