package dev

import (
	"barnabas/internal/cli/secure"
)

// profileFile returns the file of a secure cluster from which "barnabas profile create" makes a profile.
func (c *cluster) profileFile() string { return c.security().File(secure.ProfileFile) }

// writeProfileFile writes that file at each start, because the registry does not always get the same port.
func (s *supervisor) writeProfileFile() {
	if !s.cluster.secure {
		return
	}
	if err := s.cluster.security().WriteProfile(s.registryURL()); err != nil {
		s.reportf("cannot write %s: %v", s.cluster.profileFile(), err)
	}
}

// registryURL returns "" if no registry runs.
func (s *supervisor) registryURL() string {
	for _, service := range s.services {
		if service.name == "schema-registry" {
			return service.url
		}
	}
	return ""
}

// profileOptions returns the options of "barnabas profile create" for the cluster with these brokers.
func (s *supervisor) profileOptions(servers string) string {
	switch {
	case s.cluster.secure:
		return "--command-config " + s.cluster.profileFile()
	case s.registryURL() == "":
		return "-b " + servers
	}
	return "-b " + servers + " --registry " + s.registryURL()
}
