package quorum

import (
	"cmp"
	"fmt"
	"net"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/cli/argparse"
	"barnabas/internal/cli/tool"
	"barnabas/internal/protocol/kafka"
)

// quorumMember is a controller that becomes a voter or ceases to be one.
type quorumMember struct {
	id        int32
	directory kafka.UUID
	listeners []kmsg.AddRaftVoterRequestListener
}

func memberToRemove(args *argparse.Args) (quorumMember, error) {
	id, _ := args.Int("--controller-id")
	if id < 0 {
		return quorumMember{}, tool.Plain("Invalid negative --controller-id: %d", id)
	}
	text, _ := args.Value("--controller-directory-id")
	directory, err := tool.ParseUUID(text)
	if err != nil {
		return quorumMember{}, tool.Plain("Failed to parse --controller-directory-id: %s", err)
	}
	return quorumMember{id: int32(id), directory: directory}, nil
}

// removeController takes a voter out of the quorum (KIP-853), and forgets its
// registration if --unregister asks for it.
func removeController(a *tool.Admin, m quorumMember, args *argparse.Args) error {
	unregister := args.Has("--unregister")
	if args.Has("--dry-run") {
		a.IO.Printf("DRY RUN of removing KRaft controller %d with directory id %s\n", m.id, m.directory)
		if unregister {
			a.IO.Printf("DRY RUN of unregistering KRaft controller %d\n", m.id)
		}
		return nil
	}
	advice := fmt.Sprintf("To unregister the controller from the cluster, run `barnabas cluster unregister-controller --id %d`.", m.id)
	req := kmsg.NewPtrRemoveRaftVoterRequest()
	req.VoterID, req.VoterDirectoryID = m.id, m.directory
	err := tool.ClientError(a.ChangeMembership(req))
	switch {
	case unregister && (tool.CodeOf(err) == kafka.ErrVoterNotFound || tool.CodeOf(err) == kafka.ErrUnsupportedVersion):
		return tool.Plain("Failed to remove KRaft voter %d: %s. %s", m.id, strings.TrimSuffix(err.Error(), "."), advice)
	case err != nil:
		return err
	}
	a.IO.Printf("Removed KRaft controller %d with directory id %s\n", m.id, m.directory)
	if !unregister {
		return nil
	}
	err = tool.ClientError(a.ChangeMembership(&kmsg.UnregisterControllerRequest{ControllerID: m.id}))
	if err != nil {
		return tool.Plain("Failed to unregister controller %d: %s. %s", m.id, strings.TrimSuffix(err.Error(), "."), advice)
	}
	a.IO.Printf("Unregistered KRaft controller %d\n", m.id)
	return nil
}

// addController makes the controller of a configuration file a voter.
func addController(a *tool.Admin, file string, dryRun bool) error {
	m, err := memberOfFile(file)
	if err != nil {
		return err
	}
	var endpoints []string
	for _, l := range m.listeners {
		endpoints = append(endpoints, l.Name+"://"+net.JoinHostPort(l.Host, strconv.Itoa(int(l.Port))))
	}
	what := fmt.Sprintf("controller %d with directory id %s and endpoints: %s", m.id, m.directory, strings.Join(endpoints, ", "))
	if dryRun {
		fmt.Fprintln(a.IO.Stdout, "DRY RUN of adding", what)
		return nil
	}
	req := kmsg.NewPtrAddRaftVoterRequest()
	req.TimeoutMillis = int32(a.Conn.Timeout.Milliseconds())
	req.VoterID = m.id
	req.VoterDirectoryID = m.directory
	req.Listeners, req.AckWhenCommitted = m.listeners, true
	if err := a.ChangeMembership(req); err != nil {
		return err
	}
	fmt.Fprintln(a.IO.Stdout, "Added", what)
	return nil
}

// memberOfFile reads who a controller is from its configuration file and from the
// meta.properties of its metadata directory.
func memberOfFile(file string) (quorumMember, error) {
	props, err := tool.ReadProperties(file, nil)
	if err != nil {
		return quorumMember{}, err
	}
	const hint = " Is this a valid controller configuration file?"
	id, err := strconv.ParseInt(strings.TrimSpace(props["node.id"]), 10, 32)
	switch {
	case err != nil:
		return quorumMember{}, tool.Plain("node.id not found in configuration file." + hint)
	case id < 0:
		return quorumMember{}, tool.Plain("node.id was negative in configuration file." + hint)
	case !strings.Contains(props["process.roles"], "controller"):
		return quorumMember{}, tool.Plain("process.roles did not contain 'controller' in configuration file." + hint)
	case props["controller.listener.names"] == "":
		return quorumMember{}, tool.Plain("controller.listener.names was not found." + hint)
	}
	m := quorumMember{id: int32(id)}
	dir := cmp.Or(props["metadata.log.dir"], cmp.Or(props["log.dirs"], props["log.dir"]))
	dir, _, _ = strings.Cut(dir, ",")
	if dir == "" {
		return m, tool.Plain("Neither metadata.log.dir nor log.dirs were found." + hint)
	}
	dir = strings.TrimSpace(dir)
	meta, err := tool.ReadProperties(filepath.Join(dir, "meta.properties"), nil)
	if err != nil {
		return m, tool.Plain("Unable to read meta.properties from %s: %s", dir, err)
	}
	if meta["directory.id"] == "" {
		return m, tool.Plain("No directory id found in %s", dir)
	}
	m.directory, err = tool.ParseUUID(strings.TrimSpace(meta["directory.id"]))
	if err != nil {
		return m, err
	}
	m.listeners, err = controllerListeners(props)
	return m, err
}

func controllerListeners(props map[string]string) ([]kmsg.AddRaftVoterRequestListener, error) {
	var out []kmsg.AddRaftVoterRequestListener
	for _, name := range tool.SplitList(props["controller.listener.names"], ",") {
		name = strings.ToUpper(strings.TrimSpace(name))
		l, ok, err := listenerIn(props["advertised.listeners"]+","+props["listeners"], name)
		if err != nil {
			return nil, err
		}
		if !ok {
			return nil, tool.Plain("Cannot find information about controller listener name: %s", name)
		}
		out = append(out, l)
	}
	return out, nil
}

// listenerIn finds the first NAME://host:port in a list of listeners.
func listenerIn(list, name string) (l kmsg.AddRaftVoterRequestListener, ok bool, err error) {
	for entry := range strings.SplitSeq(list, ",") {
		listener, address, found := strings.Cut(strings.TrimSpace(entry), "://")
		if !found || !strings.EqualFold(listener, name) {
			continue
		}
		at := strings.LastIndex(address, ":")
		if at < 0 {
			return l, false, tool.Plain("The listener %s has no port.", entry)
		}
		port, err := strconv.ParseUint(address[at+1:], 10, 16)
		if err != nil {
			return l, false, tool.Plain("The listener %s has no port.", entry)
		}
		l = kmsg.NewAddRaftVoterRequestListener()
		l.Name, l.Host, l.Port = name, strings.Trim(address[:at], "[]"), uint16(port)
		if l.Host == "" {
			l.Host = "localhost"
		}
		return l, true, nil
	}
	return l, false, nil
}
