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

// meaningAdvice follows the problems of a change of meaning, which other registries accept.
const meaningAdvice = "add a new field instead or, if every consumer reads a record with the schema that wrote it, register with force=true " +
	"or set the subject's compatibility to NONE for this one version (barnabas manual registry/schema-compatibility#changes-of-meaning)"

// sharedAdvice follows the problems that the level NONE would have accepted.
const sharedAdvice = "other users share this subject, so it is checked at level BACKWARD until an administrator sets NONE on the subject itself " +
	"or gives it to a team (barnabas manual registry/rights#shared-subjects)"

// removalAdvice follows the removals from a shared subject.
const removalAdvice = "other users share this subject, so a new version may only add; to remove or change something you need an ACL that names the subject " +
	"as a topic and allows Write (barnabas manual registry/rights#shared-subjects)"

// descriptorSubject is an import from which Protobuf's own releases remove options. Records do not hold them.
const descriptorSubject = "google/protobuf/descriptor.proto"

// incompatibilities returns why the candidate cannot follow the versions under a configuration. It reports
// the newest version with which there is a problem.
func (s *Snapshot) incompatibilities(c *candidate, config Config, versions []*Version) (problems []string) {
	direction, transitive := strings.CutSuffix(string(config.Level), "_TRANSITIVE")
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
		own := side{schema: c.schema, context: ContextOf(c.subject), references: c.References}
		other := side{schema: old, context: ContextOf(v.Subject), references: v.References}
		changesMeaning := false
		check := func(reader, writer side, withLatest schemas.Pair) []string {
			pair := schemas.Pair{Reader: reader.schema, Writer: writer.schema}
			if found := s.unlessAllowed(compare(pair, withLatest), reader, writer, config.Policy); len(found) > 0 {
				return found
			}
			found := pair.MeaningChanges(withLatest)
			changesMeaning = changesMeaning || len(found) > 0
			return found
		}
		if direction != "FORWARD" {
			for _, problem := range check(own, other, schemas.Pair{Reader: latest, Writer: old}) {
				problems = append(problems, fmt.Sprintf("the new schema cannot read data of version %d: %s", v.Version, problem))
			}
		}
		if direction != "BACKWARD" {
			for _, problem := range check(other, own, schemas.Pair{Reader: old, Writer: latest}) {
				problems = append(problems, fmt.Sprintf("version %d cannot read data of the new schema: %s", v.Version, problem))
			}
		}
		if changesMeaning {
			problems = append(problems, meaningAdvice)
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

// side is the reader or the writer in a comparison.
type side struct {
	schema     schemas.Schema
	context    string
	references []Reference
}

// unlessAllowed returns the problems of a comparison, or none if the policy allows the change. A
// policy matters only for JSON Schema.
func (s *Snapshot) unlessAllowed(problems []string, reader, writer side, policy string) []string {
	if len(problems) == 0 || policy != "LENIENT" || reader.schema.Type() != schemas.JSON {
		return problems
	}
	var texts [2][]schemas.Source
	for i, one := range []side{reader, writer} {
		r := &resolver{snapshot: s, done: map[string]*Version{}}
		if r.resolve(one.context, one.references) != nil {
			return problems
		}
		texts[i] = append(r.sources, schemas.Source{Text: one.schema.Text()})
	}
	if schemas.LenientlyCompatible(texts[0], texts[1]) {
		return nil
	}
	return problems
}

// onlyAdds reports whether the limits of Request.IsShared apply.
func (s *Snapshot) onlyAdds(c *candidate) bool {
	own, set := s.configs.Get(c.subject)
	return c.IsShared && !c.Force && (!set || own.Level != "NONE")
}

// removals returns what the last of the versions has and the candidate lacks. A serializer that uses the
// latest version would silently drop it.
func (s *Snapshot) removals(c *candidate, versions []*Version) []string {
	if _, name := Split(c.subject); len(versions) == 0 || name == descriptorSubject {
		return nil
	}
	latest := versions[len(versions)-1]
	old, err := s.parseVersion(latest)
	if err != nil {
		return []string{fmt.Sprintf("version %d cannot be compared: %v", latest.Version, err)}
	}
	removed := schemas.Removals(c.schema, old)
	if len(removed) == 0 {
		return nil
	}
	return []string{fmt.Sprintf("the new schema does not keep all of version %d: %s", latest.Version, strings.Join(removed, ", ")), removalAdvice}
}

// problems returns why the candidate cannot follow the versions under a configuration.
func (s *Snapshot) problems(c *candidate, config Config, versions []*Version) (problems []string, err error) {
	if s.validatesFields(config) {
		problems, err = c.reservedFieldProblems(versions)
	}
	if err != nil {
		return nil, err
	}
	raised := s.onlyAdds(c) && config.Level == "NONE"
	if raised {
		config.Level = "BACKWARD"
	}
	found := s.incompatibilities(c, config, config.sameGroup(c.Metadata, versions))
	if raised && len(found) > 0 {
		found = append(found, sharedAdvice)
	}
	if len(found) == 0 && s.onlyAdds(c) {
		found = s.removals(c, versions)
	}
	return append(problems, found...), nil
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
	if hasCode(err, CodeInvalidSchema) {
		return s.checkStored(subject, r, versions, err)
	}
	if err != nil {
		return nil, err
	}
	return s.problems(c, config, versions)
}

// checkStored is Check for a schema that is invalid as a new one. It returns that refusal unless the
// subject has the schema already, in which case a registration succeeds.
func (s *Snapshot) checkStored(subject string, r Request, versions []*Version, refusal error) ([]string, error) {
	live := s.Versions(subject, Live)
	c, err := s.prepare(subject, r, true)
	if err == nil && r.checkLineEnds() == nil && (s.match(c, live) != nil || matchText(r, sortedOnly(live)) != nil) {
		return s.problems(c, s.ConfigInScope(subject), versions)
	}
	// A text that cannot be parsed can be compared only with itself.
	if matchText(r, versions[max(len(versions)-1, 0):]) != nil {
		return nil, nil
	}
	return nil, refusal
}
