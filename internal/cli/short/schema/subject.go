package schema

import (
	"cmp"
	"math"

	"barnabas/internal/cli/short"
	"barnabas/internal/cli/tool"
	"barnabas/internal/formats/registryclient"
)

func errEmptySubject() error { return short.Usagef("the subject is empty") }

// versionOption returns the number of --version, registryclient.Latest, or 0 if it is absent and has no default.
func versionOption(c *short.Call) (int32, error) {
	if c.Get("version") == "latest" {
		return registryclient.Latest, nil
	}
	version, err := c.Int("version", 1, math.MaxInt32)
	return int32(version), err
}

// isAbsent reports whether the registry says that a subject has no versions. Any other failure counts as no.
func isAbsent(c *short.Call, registry *registryclient.Client, subject string) bool {
	_, err := registry.Versions(c.Context, subject)
	return registryclient.IsSubjectNotFound(err)
}

// explainAbsence replaces the registry's response that it lacks a subject with noSuchSubject.
func explainAbsence(c *short.Call, registry *registryclient.Client, subject string, err error) error {
	if !registryclient.IsSubjectNotFound(err) {
		return err
	}
	return noSuchSubject(c, registry, subject)
}

// noSuchSubject suggests a subject for a name that is mistyped, or is that of a topic.
func noSuchSubject(c *short.Call, registry *registryclient.Client, subject string) error {
	err := short.NotFoundf("the subject %s does not exist", subject)
	subjects, _ := registry.Subjects(c.Context) // without them there is no suggestion
	if similar := cmp.Or(short.Suggest(subject, subjects), short.Suggest(subject+"-value", subjects)); similar != "" {
		return tool.WithHint(err, "Did you mean %s?", tool.Printable(similar))
	}
	return tool.WithHint(err, "barnabas schema list lists the subjects.")
}
