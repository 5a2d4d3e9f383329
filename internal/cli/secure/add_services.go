package secure

import (
	"cmp"
	"context"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"barnabas/client"
	"barnabas/internal/base/properties"
	"barnabas/internal/base/sorting"
	"barnabas/internal/clientkit/cloudclient"
	"barnabas/internal/clientkit/serviceacl"
	"barnabas/internal/security/preset"
)

const (
	servicesDir          = "services"
	servicesKeyStoreFile = "server.pem"
	// servicesName is the subject of the services' certificate. Unlike that of the nodes, it is no super user.
	servicesName = "barnabas-services"
	workerGroup  = "connect"
	// kafkaTimeout bounds the requests of add-services.
	kafkaTimeout = 30 * time.Second
)

// The ports of the services, relative to --port.
const (
	consoleOffset = iota
	registryOffset
	proxyOffset
	workerOffset
)

// newServices is the plan of add-services.
type newServices struct {
	Services
	home Dir
	// hosts are the names in the certificate. Clients and the other services use the first.
	hosts []string
	port  int
}

func addServices(s *session) error {
	list, err := properties.Read(cmp.Or(s.set.Get("command-config"), s.dir.File(ClientFile)))
	if err != nil {
		return err
	}
	login := properties.Map(list)
	n, err := s.planServices(login["bootstrap.servers"])
	if err != nil {
		return err
	}
	files, err := s.certifyServices(n.hosts)
	if err != nil {
		return err
	}
	for _, c := range n.commands() {
		files = append(files, file{path: c.file(), content: preset.FormatProperties(c.settings), mode: 0o600})
	}
	if err := n.createUsers(login); err != nil {
		return fmt.Errorf("creating the services' users at %s: %w", n.Servers, err)
	}
	if err := createDir(string(n.home), files, s.dir.File(TrustFile)); err != nil {
		return err
	}
	n.printSteps(s)
	return s.dir.writeProfile(login, n.url(registryOffset), n.url(workerOffset))
}

func (s *session) planServices(servers string) (n newServices, err error) {
	n.home = Dir(s.dir.File(servicesDir))
	if _, err := os.Lstat(string(n.home)); !errors.Is(err, fs.ErrNotExist) {
		return n, errors.Join(err, fmt.Errorf("%s exists, and is not overwritten", n.home))
	}
	first, _, _ := strings.Cut(servers, ",")
	host, _, err := net.SplitHostPort(strings.TrimSpace(first))
	if err != nil {
		return n, fmt.Errorf("the administrator's properties need bootstrap.servers: %w", err)
	}
	n.hosts = strings.Split(strings.ToLower(cmp.Or(s.set.Get("hosts"), host)), ",")
	if i := slices.IndexFunc(n.hosts, func(host string) bool { return !isHost(host) }); i >= 0 {
		return n, fmt.Errorf("--hosts: %q is not the DNS name or IP address of a machine", n.hosts[i])
	}
	n.Services = Services{
		Servers: servers, KeyStore: n.home.File(servicesKeyStoreFile), TrustStore: n.home.File(TrustFile), OwnersDir: n.home.File("owners"),
		Passwords: NewPasswords(serviceacl.Registry, serviceacl.Connect, serviceacl.ConnectOwners),
	}
	n.port, err = s.number("port", 65535-workerOffset)
	return n, err
}

// certifyServices returns the key store and the trust store of the services.
func (s *session) certifyServices(hosts []string) ([]file, error) {
	holders, err := s.dir.holders()
	if err != nil {
		return nil, err
	}
	authority, err := s.authorityOf(holders[slices.IndexFunc(holders, holder.isNode)])
	if err != nil {
		return nil, err
	}
	names := slices.Compact(sorting.Sorted(slices.Values(slices.Concat(hosts, nodeNames(hosts[0])))))
	pair, err := authority.Issue(pkix.Name{CommonName: servicesName}, names, s.notAfter(authority))
	if err != nil {
		return nil, err
	}
	trusted, err := os.ReadFile(s.dir.File(TrustFile))
	return []file{{path: servicesKeyStoreFile, content: pair.KeyStore(), mode: 0o600}, {path: TrustFile, content: trusted, mode: 0o644}}, err
}

// createUsers replaces no password, because a running service may have it.
func (n newServices) createUsers(login client.Properties) (err error) {
	ctx, cancel := context.WithTimeout(context.Background(), kafkaTimeout)
	defer cancel()
	admin, err := cloudclient.NewAdmin(login, client.Logger(slog.New(slog.DiscardHandler)))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, admin.Close()) }()
	users, err := admin.DescribeUserSCRAMCredentials(ctx)
	if err != nil {
		return fmt.Errorf("%w; the cluster must be running, and --command-config can name another administrator's properties", err)
	}
	for _, user := range users {
		if n.Passwords[user.Name] != "" {
			return fmt.Errorf("the user %s exists; if no service needs it, remove it with barnabas user delete", user.Name)
		}
	}
	return n.CreateUsers(ctx, admin, NamesOf(workerGroup))
}

func (n newServices) url(offset int) string {
	return "https://" + net.JoinHostPort(n.hosts[0], strconv.Itoa(n.port+offset))
}

// serviceCommand is the command that starts a service, and the content of its file.
type serviceCommand struct {
	name     string
	offset   int
	settings map[string]string
}

func (c serviceCommand) file() string { return c.name + ".properties" }

func (n newServices) commands() []serviceCommand {
	worker := WorkerSettings(workerGroup)
	maps.Copy(worker, n.Worker())
	worker["rest.advertised.host.name"] = n.hosts[0]
	console := n.Console()
	console["connect.url"] = n.url(workerOffset)
	commands := []serviceCommand{
		{name: "schema-registry", offset: registryOffset, settings: n.Registry()},
		{name: "connect-distributed", offset: workerOffset, settings: worker},
		{name: "rest-proxy", offset: proxyOffset, settings: n.Proxy()},
		{name: "console", offset: consoleOffset, settings: console},
	}
	bind := "0.0.0.0" // a public name is often not that of an interface
	if isLoopback(n.hosts[0]) {
		bind = n.hosts[0]
	} else if strings.Contains(n.hosts[0], ":") {
		bind = "::"
	}
	for _, c := range commands {
		c.settings["listeners"] = "https://" + net.JoinHostPort(bind, strconv.Itoa(n.port+c.offset))
		if c.offset == registryOffset {
			c.settings["kafkastore.bootstrap.servers"] = n.Servers
			continue
		}
		c.settings["bootstrap.servers"] = n.Servers
		c.settings["schema.registry.url"] = n.url(registryOffset)
	}
	return commands
}

func (n newServices) printSteps(s *session) {
	s.printf("The users %s now exist, with their ACLs.\n", strings.Join(sorting.Keys(n.Passwords), ", "))
	s.printf("Copy %s to the same path on %s, and start the services that you need:\n", n.home, n.hosts[0])
	for _, c := range n.commands() {
		s.printf("\n  # %s\n  barnabas %s %s\n", n.url(c.offset), c.name, shellWord(n.home.File(c.file())))
	}
	s.printf("\nEach accepts Kafka's users and follows their ACLs. This profile reaches Kafka, the registry and Connect:\n\n")
	s.printf("  barnabas profile create admin --command-config %s --use\n", shellWord(s.dir.File(ProfileFile)))
}
