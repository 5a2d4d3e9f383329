package catalog

import (
	"crypto/sha256"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"

	"barnabas/internal/base/sorting"
)

// encodedProperty marks metadata whose sensitive properties Confluent's registry has encrypted.
const encodedProperty = "__enc__"

// maxUnknownRecords bounds the records of unknown types that are remembered for Problems.
const maxUnknownRecords = 20_000

const skippedAdvice = "register it again; if another schema has its id, records with that id are read with the other schema"

// noteUnknown remembers the type and the subject of a record that is ignored.
func (s *State) noteUnknown(k key, r Record) {
	unknown := &s.current.unknown
	sum := sha256.Sum256(r.Key)
	if r.Value == nil {
		unknown.Delete(string(sum[:]))
	} else if unknown.Len() < maxUnknownRecords {
		unknown.Set(string(sum[:]), key{Type: fmt.Sprintf("%.100s", k.Type), Subject: fmt.Sprintf("%.*s", maxSubjectBytes, k.Subject), Version: k.Version})
	}
}

// noteSetAside remembers a NOOP record that is the copy of a skipped version.
func (s *State) noteSetAside(k key, r Record) {
	if original := decodeOrZero[key]([]byte(k.Skipped)); original.Type == keySchema {
		s.noteUnknown(original, r)
	}
}

// Problems yields each subject, context and the registry itself (""), in the order of their names,
// with what will not work for it as it did in the registry that wrote its records. Most have no
// problems. It parses all live versions, one at a time, so it should run in the background.
func (s *Snapshot) Problems() iter.Seq2[string, []string] {
	return func(yield func(string, []string) bool) {
		recorded := s.recordProblems()
		scopes := slices.Concat(s.configs.Keys(), s.modes.Keys(), slices.Collect(maps.Keys(recorded)))
		s.versions.Scan(func(_ string, v *Version) bool {
			if len(scopes) == 0 || scopes[len(scopes)-1] != v.Subject {
				scopes = append(scopes, v.Subject)
			}
			return true
		})
		for _, scope := range sortedSet(scopes) {
			if !yield(scope, slices.Concat(sortedSet(recorded[scope]), s.settingProblems(scope), s.schemaProblems(scope))) {
				return
			}
		}
	}
}

// recordProblems describes the records that have had no effect, by their subjects.
func (s *Snapshot) recordProblems() map[string][]string {
	problems := map[string][]string{}
	s.unknown.Scan(func(_ string, k key) bool {
		if k.Type != keySchema {
			problems[k.Subject] = append(problems[k.Subject], fmt.Sprintf("records of the type %q are not supported and have no effect", k.Type))
		} else if s.valueOf(k) == nil {
			problems[k.Subject] = append(problems[k.Subject], fmt.Sprintf("version %d was skipped, and its record has been moved to a NOOP key; %s", k.Version, skippedAdvice))
		}
		return true
	})
	s.keyVariants.Scan(func(_ string, p keyVariant) bool {
		switch k := p.key; {
		case p.skipped == nil:
		case k.Type != keySchema:
			problems[k.Subject] = append(problems[k.Subject], fmt.Sprintf("a %s record was skipped: %s", k.Type, p.reason))
		case s.valueOf(k) == nil:
			problems[k.Subject] = append(problems[k.Subject], fmt.Sprintf("version %d was skipped: %s; %s", k.Version, p.reason, skippedAdvice))
		}
		return true
	})
	return problems
}

func (s *Snapshot) settingProblems(scope string) (problems []string) {
	if mode, set := s.modes.Get(scope); set && !slices.Contains([]Mode{ReadWrite, ReadOnly, ReadOnlyOverride, Import, ""}, mode) {
		problems = append(problems, fmt.Sprintf("the mode %.100q is not supported and counts as READONLY; set another mode", mode))
	}
	c, set := s.configs.Get(scope)
	if !set {
		return problems
	}
	for _, setting := range c.unsupported() {
		problems = append(problems, fmt.Sprintf("the setting %s is not supported and has no effect", setting))
	}
	if c.Level != "" && !slices.Contains(Levels(), string(c.Level)) {
		problems = append(problems, fmt.Sprintf("the compatibility level %.100q is unknown", c.Level))
	}
	for _, name := range sorting.Keys(c.members) {
		if !isSetting(name) && !absent(c.members[name]) && !slices.Contains([]string{"subject", "compatibilityLevel", "offset", "ts"}, name) {
			problems = append(problems, fmt.Sprintf("the setting %.100q is unknown and has no effect", name))
		}
	}
	return problems
}

func (s *Snapshot) schemaProblems(subject string) (problems []string) {
	live := s.Versions(subject, Live)
	if len(live) == 0 {
		return nil
	}
	if checkSubject(subject) != nil || subject != Canonical(subject) {
		problems = append(problems, "the name is invalid, so the subject takes no new version; its ids stay readable; continue under another name")
	}
	if slices.ContainsFunc(live, func(v *Version) bool { return v.Metadata.property(encodedProperty) != "" }) {
		problems = append(problems, "sensitive metadata is encrypted, and clients get the ciphertext; register the metadata again")
	}
	if problem := s.contextProblem(live); problem != "" {
		problems = append(problems, problem)
	}
	config := s.ConfigInScope(subject)
	for i, v := range slices.Backward(live) {
		leave := s.parsed.enter()
		problem := s.versionProblem(v, config.Level, len(live)-1-i)
		if schema, err := s.parseVersion(v); err == nil {
			problems = append(problems, indexProblem(v, schema))
		}
		leave()
		problems = append(problems, problem)
	}
	return slices.DeleteFunc(problems, func(problem string) bool { return problem == "" })
}

// contextProblem describes the last of a subject's versions that is hidden from clients which name no
// context, although Confluent's registry returns it to them.
func (s *Snapshot) contextProblem(live []*Version) string {
	context, name := Split(live[0].Subject)
	if context == DefaultContext {
		return ""
	}
	for _, v := range slices.Backward(live) {
		if !s.readableOutside(v, name) {
			return fmt.Sprintf("version %d is found only with /contexts/%s in the URL, because its id %d means another schema in subject %q",
				v.Version, context, v.ID, s.Find(v.ID, name).Subject)
		}
		if other := s.otherReference(context, v.References); other != nil {
			return fmt.Sprintf("a lookup finds version %d only with /contexts/%s in the URL, because its references mean another schema in subject %q",
				v.Version, context, other.Subject)
		}
	}
	return ""
}

// versionProblem describes what is wrong with a live version that has a number of later ones.
func (s *Snapshot) versionProblem(v *Version, level Level, later int) string {
	schema, err := s.parseVersion(v)
	switch {
	case err != nil && level != "NONE" && (later == 0 || strings.HasSuffix(string(level), "_TRANSITIVE")):
		return fmt.Sprintf("version %d cannot be parsed, so a new version needs force=true: %v", v.Version, err)
	case err != nil:
		return fmt.Sprintf("version %d cannot be parsed, so only its own text finds it: %v", v.Version, err)
	case later > 0:
		return ""
	}
	if err := s.checkValid(&candidate{Definition: v.Definition, subject: v.Subject, schema: schema}); err != nil {
		return fmt.Sprintf("a new version like version %d needs validateNewSchemas=false: %v", v.Version, err)
	}
	return ""
}
