// Package secure implements barnabas secure, which writes the files of a new cluster with TLS,
// SCRAM for clients, certificates between nodes, and ACLs. barnabas dev --secure uses the same files.
//
// Files:
//
//	secure.go     the command line, and the configuration of nodes
//	files.go      the certificates, the administrator, and the settings that use them
//	services.go   the settings and the users of the HTTP services
//	profile.go    the file from which a profile is made
//	commands.go   the command lines of the subcommands, which work on an existing directory
//	inventory.go  the certificates and authorities of such a directory
//	add.go        add-node and add-client
//	add_services.go  add-services
//	renew.go      renew and change-authority
//	write.go      atomic changes of files
package secure

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"barnabas/internal/cli/options"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/security/preset"
)

const about = `Usage: barnabas secure --dir DIR [--hosts HOST,HOST,... | --nodes N] [--port PORT]
       barnabas secure add-node|add-client|add-services|renew|change-authority --dir DIR ...

Writes the files of a new cluster with TLS, SCRAM and ACLs: a certificate authority, a
certificate and server.properties for each node, the user admin, and that user's client
properties for Java and librdkafka. It prints the commands that start the cluster, and
never overwrites a file.

The subcommands work on that directory later, and each has its own --help.

`

const (
	maxNodes       = 99
	maxControllers = 3
	// portStride separates the ports of nodes on one host.
	portStride = 100
)

func valued(name, value, fallback, help string) options.Option {
	return options.Option{Name: name, Argument: options.Required, Value: value, Default: fallback, Help: help}
}

// Options returns the command's flags.
func Options() *options.Set {
	return options.New(
		valued("dir", "directory", "", "Where to write; it must be new or empty. The files name each other by this path."),
		valued("hosts", "list", "", "The DNS name or IP address of each node. The first three nodes are also the controllers."),
		valued("nodes", "count", "1", "Without --hosts: the number of nodes on 127.0.0.1."),
		valued("port", "port", "9092", "The client port. A node also uses + 1 (controller), + 2 (between brokers) and + 3 (admin). Each further node on a host adds 100."),
		valued("data-dir", "directory", "", "Where the nodes keep their data, each in node-N/data. (default: --dir)"),
		valued("days", "count", "730", "How long the nodes' certificates are valid, at most 3650."),
	)
}

// Run runs the command and returns its exit code.
func Run(args []string, stdout, stderr io.Writer) int {
	set := Options()
	usage := about
	execute := func(out *strings.Builder) error { return generate(set, out) }
	for _, c := range Commands() {
		if len(args) > 0 && args[0] == c.Name {
			set = c.Options
			usage = fmt.Sprintf("Usage: barnabas secure %s %s\n\n", c.Name, c.usage)
			execute = c.execute
			args = args[1:]
			break
		}
	}
	var out strings.Builder
	err := set.Parse(args)
	switch {
	case err != nil:
	case set.Has("help"):
		out.WriteString(usage)
		set.Usage(&out)
	case set.Has("version"):
		out.WriteString(kafka.Release + "\n")
	default:
		err = execute(&out)
	}
	if err == nil {
		_, err = io.WriteString(stdout, out.String())
	}
	if err != nil {
		_, _ = fmt.Fprintf(stderr, "barnabas secure: %v\n", err) // the exit code reports the failure too
		return 1
	}
	return 0
}

// plan is the parsed command line. Node ids start at 1.
type plan struct {
	dir        Dir
	dataDir    string
	hosts      []string
	port, days int
}

func readPlan(set *options.Set) (p plan, err error) {
	switch {
	case len(set.Rest()) > 0:
		return p, fmt.Errorf("unexpected argument %q: see barnabas secure --help", set.Rest()[0])
	case set.Get("dir") == "":
		return p, errors.New("--dir is required: see barnabas secure --help")
	case set.Has("hosts") && set.Has("nodes"):
		return p, errors.New("--hosts gives the number of nodes; omit --nodes")
	}
	number := func(name string, most int) int {
		n, parseErr := strconv.Atoi(set.Get(name))
		if parseErr != nil || n < 1 || n > most {
			err = fmt.Errorf("--%s must be a number from 1 to %d, not %q", name, most, set.Get(name))
			return 1
		}
		return n
	}
	p.port = number("port", 65535)
	p.days = number("days", preset.AuthorityDays)
	p.hosts = slices.Repeat([]string{"127.0.0.1"}, number("nodes", maxNodes))
	if err != nil {
		return p, err
	}
	if set.Has("hosts") {
		p.hosts = strings.Split(strings.ToLower(set.Get("hosts")), ",")
	}
	for i, host := range p.hosts {
		if !isHost(host) {
			return p, fmt.Errorf("--hosts: %q is not the DNS name or IP address of a machine", host)
		}
		if last := p.portOf(i+1) + 3; last > 65535 {
			return p, fmt.Errorf("--port %d is too high: node %d would need port %d", p.port, i+1, last)
		}
	}
	dir, err := filepath.Abs(set.Get("dir"))
	p.dir = Dir(dir)
	p.dataDir = dir
	if err == nil && set.Has("data-dir") {
		p.dataDir, err = filepath.Abs(set.Get("data-dir"))
	}
	if strings.Contains(p.dataDir, ",") {
		return p, fmt.Errorf("%s: log.dirs cannot name a path that contains a comma", p.dataDir)
	}
	return p, err
}

// isHost reports whether text, in lower case, is the DNS name or IP address of a machine.
func isHost(text string) bool {
	if ip := net.ParseIP(text); ip != nil {
		return !ip.IsUnspecified()
	}
	return regexp.MustCompile(`^[a-z0-9][a-z0-9-]*(\.[a-z0-9][a-z0-9-]*)*$`).MatchString(text)
}

func isLoopback(host string) bool { return host == "localhost" || net.ParseIP(host).IsLoopback() }

// portOf returns a node's client port.
func (p plan) portOf(id int) int {
	port := p.port
	for _, host := range p.hosts[:id-1] {
		if host == p.hosts[id-1] {
			port += portStride
		}
	}
	return port
}

func (p plan) address(id, offset int) string {
	return net.JoinHostPort(p.hosts[id-1], strconv.Itoa(p.portOf(id)+offset))
}

// join lists one item for each of the first n nodes.
func (p plan) join(n int, item func(id int) string) string {
	var items []string
	for id := 1; id <= min(n, len(p.hosts)); id++ {
		items = append(items, item(id))
	}
	return strings.Join(items, ",")
}

func (p plan) servers() string {
	return p.join(len(p.hosts), func(id int) string { return p.address(id, 0) })
}

// settings returns the configuration of a node.
func (p plan) settings(id int) map[string]string {
	s := p.dir.NodeSettings(id)
	setIdentity(s, id, p.hosts[id-1], p.portOf(id), id <= maxControllers)
	s["log.dirs"] = filepath.Join(p.dataDir, fmt.Sprint("node-", id), "data")
	s["barnabas.audit.file"] = filepath.Join(p.dataDir, fmt.Sprint("node-", id), AuditFile)
	s[quorumServersKey] = p.join(maxControllers, func(id int) string { return p.address(id, 1) })
	s["min.insync.replicas"] = MinISR(len(p.hosts))
	return s
}

// setIdentity sets the id, the roles and the addresses of a node.
func setIdentity(s map[string]string, id int, host string, port int, controller bool) {
	bind := "" // a public name is often not that of an interface
	if isLoopback(host) {
		bind = host
	}
	s["node.id"] = strconv.Itoa(id)
	s["process.roles"] = "broker"
	if controller {
		s["process.roles"] = "broker,controller"
	}
	s["listeners"] = Listeners(bind, port, controller)
	s["advertised.listeners"] = Listeners(host, port, controller)
	s[adminListenerKey] = net.JoinHostPort(bind, strconv.Itoa(port+3))
}

// MinISR returns the highest min.insync.replicas with which the topics of a cluster accept acks=all
// writes while one node is down.
func MinISR(nodes int) string {
	if nodes < 3 {
		return "1"
	}
	return "2"
}

func generate(set *options.Set, out *strings.Builder) error {
	p, err := readPlan(set)
	if err != nil {
		return err
	}
	if entries, err := os.ReadDir(string(p.dir)); len(entries) > 0 {
		return fmt.Errorf("%s contains %s: --dir must be new or empty", p.dir, entries[0].Name())
	} else if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	ids := make([]string, 1+maxControllers) // the cluster's, then those of the controllers' directories
	for i := range ids {
		id, err := kafka.RandomUUID(rand.Reader)
		if err != nil {
			return err
		}
		ids[i] = id.String()
	}
	if err := p.dir.Create(p.hosts, p.servers(), p.days); err != nil {
		return err
	}
	for id := 1; id <= len(p.hosts); id++ {
		if err := createFile(p.dir.NodeFile(id, serverFile), preset.FormatProperties(p.settings(id)), 0o644); err != nil {
			return err
		}
	}
	p.printSteps(out, ids)
	return createFile(p.dir.File("README.txt"), []byte(out.String()), 0o644)
}

func (p plan) printSteps(out *strings.Builder, ids []string) {
	fmt.Fprintf(out, "The files of cluster %s are in %s:\n\n", ids[0], p.dir)
	out.WriteString(`  ca.pem                       the certificate that clients trust
  ca-key.pem                   the authority's key; it can issue node certificates, so keep it offline
  admin.properties             the super user admin, for Barnabas's tools and Java clients
  admin-librdkafka.properties  the same for librdkafka and kcat
  admin-http.properties        the same for the nodes' admin listeners
  node-N/                      all that node N needs; copy it to the same path on that node's host
  README.txt                   this text

Format each node once, then start it:
`)
	voters := p.join(maxControllers, func(id int) string { return fmt.Sprintf("%d@%s:%s", id, p.address(id, 1), ids[id]) })
	for id := 1; id <= len(p.hosts); id++ {
		file := shellWord(p.dir.NodeFile(id, serverFile))
		role := "--no-initial-controllers"
		if id <= maxControllers {
			role = "--initial-controllers " + shellWord(voters) + " --add-scram " + shellWord("@"+p.dir.NodeFile(id, ScramFile))
		}
		fmt.Fprintf(out, "\n  # node %d on %s\n  barnabas storage format --config %s --cluster-id %s %s\n  barnabas server %s\n", id, p.hosts[id-1], file, ids[0], role, file)
	}
	admin := "--bootstrap-server " + shellWord(p.address(1, 0)) + " --command-config " + shellWord(p.dir.File(ClientFile))
	fmt.Fprintf(out, `
These format commands are for the first start only. Format a replaced disk with the same --config and
--cluster-id, and --no-initial-controllers in place of the other options. Empty voters that are formatted
as above can found a second, empty cluster.

Then create a topic, and a user who may write to it:

  barnabas topics %[1]s --create --topic orders
  barnabas configs %[1]s --alter --entity-type users --entity-name alice --add-config 'SCRAM-SHA-512=[password=CHOOSE-ONE]'
  barnabas acls %[1]s --add --allow-principal User:alice --producer --topic orders

This creates the users and the files of a schema registry, Connect, a REST proxy and the console:

  barnabas secure add-services --dir %[3]s

The certificates expire in %[2]d days. Keep this directory: "barnabas secure renew" and "barnabas secure add-node" need it.
`, admin, p.days, shellWord(string(p.dir)))
}

// shellWord quotes text if a shell would not take it as it is.
func shellWord(text string) string {
	if strings.Trim(strings.ToLower(text), "abcdefghijklmnopqrstuvwxyz0123456789/._-:,@") == "" {
		return text
	}
	return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
}
