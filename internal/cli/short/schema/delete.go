package schema

import (
	"fmt"
	"slices"

	"barnabas/internal/base/phrase"
	"barnabas/internal/cli/short"
	"barnabas/internal/formats/registryclient"
)

func deleteCommand() short.Command {
	return short.Command{
		Name:    "delete",
		Aliases: []string{"rm"},
		About:   "delete a subject, or one of its versions",
		Help: "The deletion is soft: the versions leave the subject, but their records can still be decoded. " +
			"--permanent also removes versions that were soft-deleted earlier.",
		Examples: []string{"barnabas schema delete orders-value --version 2", "barnabas schema delete orders-value --permanent"},
		Args:     []short.Arg{{Name: "SUBJECT", Kind: short.Subject}},
		Options: []short.Option{
			{Name: "version", Value: "N", Help: "Delete only this version, which may be latest."},
			{Name: "permanent", Help: "Remove the schemas for good. Their records can then be decoded only if another subject has the same schema."},
			{Name: "if-exists", Help: "A subject or version that does not exist is no error."},
		},
		Uses: short.Registry | short.JSON | short.Confirmation,
		Run:  remove,
	}
}

func remove(c *short.Call) error {
	d, err := deletionOf(c)
	if err != nil {
		return err
	}
	registry, err := c.Registry()
	if err != nil {
		return err
	}
	// The registry deletes permanently only what is soft-deleted, so that takes two steps.
	soft := registryclient.Deletion{Subject: d.Subject}
	live, err := registry.Affected(c.Context, soft)
	if err != nil {
		return err
	}
	if d.Version == registryclient.Latest && len(live) > 0 {
		d.Version = slices.Max(live) // as a number, so that a repeated request deletes no second version
	}
	soft.Version = d.Version
	versions, err := registry.Affected(c.Context, d)
	switch {
	case err != nil:
		return err
	case len(versions) == 0 && c.Has("if-exists"):
		return printDeleted(c, d, nil)
	case len(versions) == 0 && len(live) == 0:
		return noSuchSubject(c, registry, d.Subject)
	case len(versions) == 0:
		return short.NotFoundf("the subject %s has no version %d", d.Subject, d.Version)
	}
	if err := confirmDeletion(c, d, versions); err != nil {
		return err
	}
	if err := registry.Delete(c.Context, soft); err != nil {
		return err
	}
	if d.Permanent {
		if err := registry.Delete(c.Context, d); err != nil {
			return fmt.Errorf("the deletion is only soft so far: %w", err)
		}
	}
	return printDeleted(c, d, versions)
}

// deletionOf returns what the command line names. Its version may be registryclient.Latest.
func deletionOf(c *short.Call) (d registryclient.Deletion, err error) {
	d = registryclient.Deletion{Subject: c.Args[0], Permanent: c.Has("permanent")}
	if d.Subject == "" {
		return d, errEmptySubject()
	}
	d.Version, err = versionOption(c)
	return d, err
}

func confirmDeletion(c *short.Call, d registryclient.Deletion, versions []int32) error {
	action := fmt.Sprintf("delete version %d of the subject %s", d.Version, d.Subject)
	if d.Version == registryclient.AllVersions {
		action = fmt.Sprintf("delete the subject %s with %s", d.Subject, phrase.Counted(len(versions), "version"))
	}
	if d.Permanent {
		return c.ConfirmInRegistry("permanently "+action, "Records with such a schema can then be decoded only if another subject has it too.")
	}
	return c.ConfirmInRegistry(action, "Records with such a schema can still be decoded.")
}

func printDeleted(c *short.Call, d registryclient.Deletion, versions []int32) error {
	type result struct {
		Subject string `json:"subject"`
		Version int32  `json:"version"`
		Status  string `json:"status"`
	}
	status := "soft-deleted"
	if d.Permanent {
		status = "deleted"
	}
	all := []result{}
	var rows [][]string
	for _, version := range versions {
		all = append(all, result{Subject: d.Subject, Version: version, Status: status})
		rows = append(rows, []string{d.Subject, fmt.Sprint(version), status})
	}
	return c.PrintSections(all, []short.Table{{Header: []string{"SUBJECT", "VERSION", "STATUS"}, Rows: rows}})
}
