package dev

import (
	"barnabas/internal/cli/secure"
)

// profileFile returns the file of a secure cluster from which "barnabas profile create" makes a profile.
func (c *cluster) profileFile() string { return c.security().File(secure.ProfileFile) }

// writeProfileFile writes that file at each start, because the services do not always get the same ports.
func (s *supervisor) writeProfileFile() {
	if !s.cluster.secure {
		return
	}
	if err := s.cluster.security().WriteProfile(s.urlOf(registryName), s.urlOf(workerName)); err != nil {
		s.reportf("cannot write %s: %v", s.cluster.profileFile(), err)
	}
}

// urlOf returns "" if the service does not run.
func (s *supervisor) urlOf(name string) string {
	for _, service := range s.services {
		if service.name == name {
			return service.url
		}
	}
	return ""
}

// profileOptions returns the options of "barnabas profile create" for the cluster with these brokers.
func (s *supervisor) profileOptions(servers string) string {
	if s.cluster.secure {
		return "--command-config " + s.cluster.profileFile()
	}
	options := "-b " + servers
	if url := s.urlOf(registryName); url != "" {
		options += " --registry " + url
	}
	if url := s.urlOf(workerName); url != "" {
		options += " --connect " + url
	}
	return options
}
