package acls

import (
	"bufio"
	"errors"
	"fmt"
	"slices"
	"strings"

	"barnabas/client"
	"barnabas/internal/cli/options"
	"barnabas/internal/cli/tool"
	"barnabas/internal/protocol/adminconn"
	"barnabas/internal/protocol/kafka"
)

// ACLs is kafka-acls.
func ACLs(args []string, o tool.IO) int {
	set := Options()
	if len(args) == 0 {
		return tool.UsageExit(set, o, errors.New("This tool helps to manage acls on kafka.")) //nolint:staticcheck // in the style of Apache Kafka's tool
	}
	if done, exit := tool.Parse(set, args, o); done {
		return exit
	}
	action, err := checkOptions(set)
	if err != nil {
		return tool.UsageExit(set, o, err)
	}
	err = tool.ClientError(run(set, action, o))
	if usage := new(tool.UsageError); errors.As(err, &usage) {
		return tool.UsageExit(set, o, err)
	}
	if err != nil {
		o.Printf("Error while executing ACL command: %s\n", tool.Printable(err.Error()))
	}
	return tool.Exit(o, err)
}

// command is one run of the tool.
type command struct {
	*tool.Admin
	set *options.Set
}

func run(set *options.Set, action string, o tool.IO) (err error) {
	patternType := strings.ToUpper(set.Get("resource-pattern-type"))
	if adminconn.PatternTypes().Code(patternType) == 0 {
		return usageError("Cannot parse argument '%s' of option resource-pattern-type: use ANY, MATCH, LITERAL or PREFIXED.", set.Get("resource-pattern-type"))
	}
	warnIgnored(set, o, patternType)
	var planned aclSet
	if action == "add" && patternType != "LITERAL" && patternType != "PREFIXED" {
		return usageError("A '--resource-pattern-type' value of '%s' is not valid when adding acls.", patternType)
	}
	if action != "list" {
		planned, err = plan(set, patternType)
		if err != nil {
			return err
		}
	}
	if action == "add" && !set.HasAny("allow-principal", "deny-principal") {
		return usageError("You must specify one of: --allow-principal, --deny-principal when trying to add ACLs.")
	}
	target := tool.TargetOf(set)
	target.Controllers = set.Get("bootstrap-controller")
	c := command{set: set}
	c.Admin, err = tool.OpenAdmin(o, target)
	if err != nil {
		return err
	}
	defer c.Done()
	switch action {
	case "add":
		return c.add(planned)
	case "remove":
		return c.remove(planned)
	}
	return c.list(resources(set, patternType))
}

// responseError turns the first error in a response into the form that Apache Kafka's tool prints.
// It returns any other error unchanged.
func responseError(err error) error {
	resource, ok := errors.AsType[*client.ResourceError](err)
	if !ok {
		return err
	}
	err = &tool.ExecutionError{Err: tool.ClientError(resource)}
	if tool.CodeOf(err) == kafka.ErrSecurityDisabled {
		return tool.WithHint(err, "Set authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer and super.users on every node.")
	}
	return err
}

// filter selects all entries on the patterns of p.
func (p pattern) filter() client.ACLFilter {
	return client.ACLFilter{ResourceType: p.ResourceType, ResourceName: &p.Name, PatternType: p.PatternType, Operation: "ANY", Permission: "ANY"}
}

func (p pattern) acl(e entry) client.ACL {
	return client.ACL{
		ResourceType: p.ResourceType, ResourceName: p.Name, PatternType: p.PatternType,
		Principal: e.Principal, Host: e.Host, Operation: e.Operation, Permission: e.PermissionType,
	}
}

// describe adds the ACLs that a filter selects to found.
func (c *command) describe(filter client.ACLFilter, found aclSet) error {
	acls, err := c.DescribeACLs(c.IO.Context, filter)
	for _, a := range acls {
		p := pattern{ResourceType: a.ResourceType, Name: a.ResourceName, PatternType: a.PatternType}
		found[p] = append(found[p], entry{Principal: a.Principal, Host: a.Host, Operation: a.Operation, PermissionType: a.Permission})
	}
	return responseError(err)
}

func indented(entries []entry) string { return "\t" + tool.JoinAll(entries, "\n\t") }

func (c *command) list(filters []pattern) error {
	asJSON, err := tool.WantsJSON(c.set.Get("o"), c.set.Has("o"))
	if err != nil {
		return err
	}
	only, err := principals(c.set, "principal")
	found := aclSet{}
	if len(filters) == 0 && err == nil {
		err = c.describe(client.ACLFilter{}, found)
	}
	for i := 0; i < len(filters) && err == nil; i++ {
		err = c.describe(filters[i].filter(), found)
	}
	switch {
	case err != nil:
		return err
	case asJSON:
		return tool.PrintJSON(c.IO, found.of(only...))
	case len(only) == 0:
		c.print(found.of())
	}
	for _, principal := range only {
		c.IO.Printf("ACLs for principal `%s`\n", tool.Printable(principal))
		c.print(found.of(principal))
	}
	return nil
}

// listed is a pattern with its entries.
type listed struct {
	pattern
	ACLs []entry `json:"acls"`
}

// of returns the ACLs of the principals, or all if there are none.
func (s aclSet) of(principals ...string) []listed {
	all := []listed{}
	for _, p := range s.patterns() {
		entries := slices.DeleteFunc(slices.Clone(s[p]), func(e entry) bool { return len(principals) > 0 && !slices.Contains(principals, e.Principal) })
		if len(entries) > 0 {
			all = append(all, listed{pattern: p, ACLs: entries})
		}
	}
	return all
}

func (c *command) print(all []listed) {
	for _, l := range all {
		c.IO.Printf("Current ACLs for resource `%s`:\n%s\n\n", l.pattern, indented(l.ACLs))
	}
}

func (c *command) add(planned aclSet) error {
	for _, p := range planned.patterns() {
		existing := aclSet{}
		if err := c.describe(p.filter(), existing); err != nil {
			return err
		}
		var missing []entry
		var acls []client.ACL
		for _, e := range planned[p] {
			if slices.Contains(existing[p], e) {
				c.IO.Printf("Acl (pattern=%s, entry=%s) already exists.\n", p, e)
				continue
			}
			missing = append(missing, e)
			acls = append(acls, p.acl(e))
		}
		if len(missing) == 0 {
			continue
		}
		c.IO.Printf("Adding ACLs for resource `%s`: \n %s\n\n", p, indented(missing))
		if err := c.CreateACLs(c.IO.Context, acls...); err != nil {
			return responseError(err)
		}
	}
	return nil
}

func (c *command) remove(planned aclSet) error {
	var answers *bufio.Scanner
	if !c.set.Has("force") {
		answers = bufio.NewScanner(c.IO.Stdin)
	}
	for _, p := range planned.patterns() {
		var filters []client.ACLFilter
		question := fmt.Sprintf("Are you sure you want to remove ACLs: \n %s\n from resource filter `%s`? (y/n)", indented(planned[p]), p)
		for _, e := range planned[p] {
			filters = append(filters, p.acl(e).Filter())
		}
		if len(filters) == 0 {
			filters = append(filters, p.filter())
			question = fmt.Sprintf("Are you sure you want to delete all ACLs for resource filter `%s`? (y/n)", p)
		}
		confirmed, err := c.confirm(answers, question)
		if confirmed {
			err = c.delete(filters, p)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// confirm asks a question unless answers is nil. It returns when the tool is interrupted, and
// leaves the read to end with the process.
func (c *command) confirm(answers *bufio.Scanner, question string) (bool, error) {
	if answers == nil {
		return true, nil
	}
	c.IO.Printf("%s\n", question)
	c.IO.Progressf("waiting for y or n")
	scanned := make(chan bool, 1)
	go func() { scanned <- answers.Scan() }()
	select {
	case <-c.IO.Context.Done():
		return false, c.IO.Context.Err()
	case ok := <-scanned:
		if !ok {
			return false, errors.New("Standard input ended before the confirmation. Use --force in scripts.") //nolint:staticcheck // in the style of Apache Kafka's tool
		}
		return strings.EqualFold(strings.TrimSpace(answers.Text()), "y"), nil
	}
}

func (c *command) delete(filters []client.ACLFilter, p pattern) error {
	deleted, err := c.DeleteACLs(c.IO.Context, filters...)
	if len(deleted) == 0 && err == nil {
		c.IO.Warnf("No ACL of %s matched. The principal, host, operation and pattern type must be those that --list shows.", p)
	}
	return responseError(err)
}
