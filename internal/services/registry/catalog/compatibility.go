package catalog

import (
	"fmt"
	"slices"
	"strings"

	"barnabas/internal/formats/schemas"
	"barnabas/internal/httpd"
)

// Level says which earlier versions a new one must be compatible with, and in which direction.
type Level string

// Levels lists the compatibility levels. The first is the default.
func Levels() []string {
	return []string{"BACKWARD", "BACKWARD_TRANSITIVE", "FORWARD", "FORWARD_TRANSITIVE", "FULL", "FULL_TRANSITIVE", "NONE"}
}

func parseLevel(text string) (Level, error) {
	if upper := strings.ToUpper(text); slices.Contains(Levels(), upper) {
		return Level(upper), nil
	}
	return "", httpd.Errorf(CodeInvalidLevel, "The compatibility level %q is invalid; use one of %s.", text, strings.Join(Levels(), ", "))
}

// incompatibilities returns why the candidate cannot follow the versions at a level. It reports
// the newest version with which there is a problem.
func (s *Snapshot) incompatibilities(c *candidate, level Level, versions []*Version) (problems []string) {
	direction, transitive := strings.CutSuffix(string(level), "_TRANSITIVE")
	if direction == "NONE" {
		return nil
	}
	if !transitive {
		versions = versions[max(len(versions)-1, 0):]
	}
	var latest schemas.Schema
	for _, v := range slices.Backward(versions) {
		if v.Type != c.Type {
			return []string{fmt.Sprintf("version %d has the type %s, and the new schema %s", v.Version, v.schemaType(), c.schemaType())}
		}
		old, err := s.parseVersion(v)
		if err != nil {
			return []string{fmt.Sprintf("version %d cannot be compared: %v", v.Version, err)}
		}
		if direction != "FORWARD" {
			for _, problem := range compare(schemas.Pair{Reader: c.schema, Writer: old}, schemas.Pair{Reader: latest, Writer: old}) {
				problems = append(problems, fmt.Sprintf("the new schema cannot read data of version %d: %s", v.Version, problem))
			}
		}
		if direction != "BACKWARD" {
			for _, problem := range compare(schemas.Pair{Reader: old, Writer: c.schema}, schemas.Pair{Reader: old, Writer: latest}) {
				problems = append(problems, fmt.Sprintf("version %d cannot read data of the new schema: %s", v.Version, problem))
			}
		}
		if len(problems) > 0 {
			break
		}
		if latest == nil {
			latest = old
		}
	}
	return problems
}

// compare judges a pair with the new schema. latest has the latest version in its place, or nil if
// the pair's other version is the latest.
func compare(pair, latest schemas.Pair) []string {
	if latest.Reader == nil || latest.Writer == nil {
		return pair.StepIncompatibilities()
	}
	return pair.HistoryIncompatibilities(latest)
}

// problems returns why the candidate cannot follow the versions under a configuration.
func (s *Snapshot) problems(c *candidate, config Config, versions []*Version) (problems []string, err error) {
	if s.validatesFields(config) {
		problems, err = c.reservedFieldProblems(versions)
	}
	if err != nil {
		return nil, err
	}
	return append(problems, s.incompatibilities(c, config.Level, config.sameGroup(c.Metadata, versions))...), nil
}

// AllVersions makes Check use the versions that a registration would.
const AllVersions = 0

// Check returns why a schema is incompatible with one version of a subject, or with AllVersions.
func (s *Snapshot) Check(subject string, r Request, number int32) ([]string, error) {
	config := s.ConfigInScope(subject)
	versions := s.Versions(subject, Live)
	r.inherit(config.Settings, versions)
	if v, err := s.Version(subject, number, Live); err == nil {
		versions = []*Version{v}
	} else if number != Latest && number != AllVersions {
		return nil, httpd.Errorf(CodeVersionNotFound, "Version %d not found.", number)
	}
	defer s.parsed.enter()()
	r, err := s.editTags(subject, r)
	if err != nil {
		return nil, err
	}
	c, err := s.prepare(subject, r, !s.validatesNewSchemas(config))
	if err != nil {
		return nil, err
	}
	return s.problems(c, config, versions)
}
