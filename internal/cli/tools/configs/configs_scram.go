package configs

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"barnabas/client"
	"barnabas/internal/base/java"
	"barnabas/internal/cli/tool"
	"barnabas/internal/clientkit/adminops"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/security/scram"
)

func changesCredentials(ops []configOp) bool {
	return slices.ContainsFunc(ops, func(op configOp) bool { return scram.HashNamed(op.key).Known() })
}

// parseCredential reads [iterations=N,]password=TEXT. Its errors quote nothing of the text.
func parseCredential(h scram.Hash, text string) (iterations int32, password string, err error) {
	n := int64(-1)
	if rest, ok := strings.CutPrefix(text, "iterations="); ok {
		var count string
		count, text, _ = strings.Cut(rest, ",")
		n, err = strconv.ParseInt(count, 10, 32)
	}
	password, ok := strings.CutPrefix(text, "password=")
	switch {
	case err != nil || !ok || password == "":
		return 0, "", tool.Plain("Invalid credential property %s: the format is %[1]s=[iterations=N,password=PASSWORD], and iterations may be left out", h)
	case n == -1:
		n = scram.MinIterations
	case n < scram.MinIterations:
		return 0, "", tool.Plain("Iterations %d is less than the minimum %d required for %s", n, scram.MinIterations, h)
	case n > scram.MaxIterations:
		return 0, "", tool.Plain("Iterations %d is more than the maximum %d allowed for %s", n, scram.MaxIterations, h)
	}
	return int32(n), password, nil
}

func alterCredentials(a *tool.Admin, user string, ops []configOp) error {
	var changes []client.SCRAMChange
	for _, op := range ops {
		if op.value == nil {
			changes = append(changes, client.DeleteSCRAMPassword(user, op.key))
			continue
		}
		iterations, password, err := parseCredential(scram.HashNamed(op.key), *op.value)
		if err != nil {
			return err
		}
		changes = append(changes, client.SetSCRAMPassword(user, client.SCRAMCredential{Mechanism: op.key, Iterations: iterations}, password))
	}
	if err := adminops.CheckUnmanaged(a.IO.Context, a.Admin, user); err != nil {
		return tool.ClientError(err)
	}
	err := tool.ClientError(a.AlterUserSCRAMCredentials(a.IO.Context, changes...))
	if tool.CodeOf(err) == kafka.ErrDuplicateResource {
		return tool.WithHint(err, "Run the command once for each mechanism.")
	}
	return err
}

type credentialJSON struct {
	Mechanism  string `json:"mechanism"`
	Iterations int32  `json:"iterations"`
}

// describeCredentials prints the credentials of a user, or of all if the name is empty. For
// JSON it adds them to the users' rows instead.
func describeCredentials(a *tool.Admin, name string, rows []clientJSON, asJSON bool) ([]clientJSON, error) {
	var names []string
	if name != "" {
		names = []string{name}
	}
	users, err := a.DescribeUserSCRAMCredentials(a.IO.Context, names...)
	if err != nil {
		return nil, err
	}
	rowOf := map[string]int{}
	for i, row := range rows {
		if user := row.Entity["user"]; user != nil {
			rowOf[*user] = i
		}
	}
	hash := func(u client.SCRAMUser) int32 { return java.StringHash(u.Name) }
	for _, u := range tool.AsInHashMap(users, hash, tool.SmallestTable) {
		i, ok := rowOf[u.Name]
		if !ok {
			i = len(rows)
			rows = append(rows, clientJSON{Entity: map[string]*string{"user": &u.Name}, Quotas: map[string]float64{}})
		}
		var texts []string
		for _, c := range u.Credentials {
			rows[i].Credentials = append(rows[i].Credentials, credentialJSON{Mechanism: c.Mechanism, Iterations: c.Iterations})
			texts = append(texts, fmt.Sprintf("%s=iterations=%d", c.Mechanism, c.Iterations))
		}
		if !asJSON {
			a.IO.Printf("SCRAM credential configs for user-principal '%s' are %s\n", tool.Printable(u.Name), strings.Join(texts, ", "))
		}
	}
	return rows, nil
}
