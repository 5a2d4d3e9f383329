package run

import (
	"errors"
	"log/slog"
	"maps"
	"strings"

	"barnabas/internal/base/properties"
	"barnabas/internal/cli/imagevars"
)

// configure returns the service's settings: those of a file, if one is given, and the overrides.
//
// The variables of an image apply only if neither a file nor an override names the cluster. Without
// them the service could then not start, so they never change the settings of one that can.
func (s Service) configure(files, overrides, environ []string, log *slog.Logger) (c imagevars.Config, err error) {
	c.Properties = map[string]string{}
	if len(files) > 0 {
		list, err := properties.Read(files[0])
		if err != nil {
			return c, err
		}
		c.Properties = properties.Map(list)
	}
	overridden := map[string]string{}
	for _, override := range overrides {
		key, value, found := strings.Cut(override, "=")
		if !found || key == "" {
			return c, errors.New("each --override must be key=value") // the text may have a password
		}
		overridden[key] = value
	}
	maps.Copy(c.Properties, overridden)
	if s.Variables == nil {
		return c, nil
	}
	env := imagevars.Parse(environ)
	marks := s.Variables.Marks(env)
	if len(files) > 0 || s.Variables.NamesCluster(overridden) {
		if len(marks) > 0 {
			log.Warn("the variables of a container image have no effect, because the command line gives a file or the bootstrap servers", "variables", strings.Join(marks, ","))
		}
		return c, nil
	}
	if len(marks) == 0 && len(s.Variables.Hints(env)) == 0 {
		return c, nil
	}
	c, err = s.Variables.Read(env, overridden)
	log.Info("the settings come from environment variables", "image", c.Image)
	for _, warning := range c.Warnings {
		log.Warn(warning)
	}
	return c, err
}

// imageLevel returns the log level for an image's variable. It never hides warnings, because those
// say what works differently from the image.
func imageLevel(word string, log *slog.Logger) slog.Level {
	return min(log4jLevel([]string{log4jVariable + "=" + word}, log), slog.LevelWarn)
}
