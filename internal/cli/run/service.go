package run

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"barnabas/internal/cli/health"
	"barnabas/internal/cli/imagevars"
	"barnabas/internal/cli/options"
	"barnabas/internal/httpd"
)

// Service is a command that runs an HTTP service from a properties file.
type Service struct {
	// Name is that of the command, and Program that of the binary. Empty means barnabas.
	Name, Program string
	// About is a paragraph of the help text.
	About string
	// Version is that of the program.
	Version string
	Run     func(ctx context.Context, properties map[string]string, env httpd.Environment) error
	// MoreFiles, if set, is what the help calls the files that may follow the first. RunWithFiles
	// is then called instead of Run.
	MoreFiles    string
	RunWithFiles func(ctx context.Context, properties map[string]string, files []string, env httpd.Environment) error
	// Options are further flags. Parsed, if set, receives all flags before the service runs.
	Options []options.Option
	Parsed  func(*options.Set)
	// Variables, if set, are those of the service's container images.
	Variables *imagevars.Service
}

// ServiceOptions returns the flags of every Service, after those of one.
func ServiceOptions(own ...options.Option) *options.Set {
	return options.New(append(own,
		options.Option{Name: "override", Argument: options.Required, Value: "key=value", Many: true,
			Help: "A setting that takes precedence over the file. May be repeated."},
		options.Option{Name: "h", Help: "The same as --help."},
	)...)
}

// Main runs the service until ctx ends or the service fails, and returns the exit code.
func (s Service) Main(ctx context.Context, args []string, stdout, stderr io.Writer) int {
	// Nobody is left to tell if the output fails.
	printf := func(w io.Writer, format string, args ...any) { _, _ = fmt.Fprintf(w, format, args...) }
	command := cmp.Or(s.Program, "barnabas") + " " + s.Name
	files := "[FILE]"
	if s.MoreFiles != "" {
		files = "[FILE [" + s.MoreFiles + "]...]"
	}
	set := ServiceOptions(s.Options...)
	err := set.Parse(args)
	switch {
	case err == nil && set.HasAny("help", "h"):
		printf(stdout, "Usage: %s %s [--override key=value]...\n\n%s\n\n%s sets the log level: debug, info, warn or error.\n\n", command, files, s.about(), levelVariable)
		set.Usage(stdout)
		return 0
	case err == nil && set.Has("version"):
		printf(stdout, "%s\n", s.Version)
		return 0
	case err == nil && len(set.Rest()) > 1 && s.MoreFiles == "":
		err = fmt.Errorf("unexpected argument %q: the command takes one configuration file", set.Rest()[1])
	}
	if err != nil {
		printf(stderr, "%s: %v\nSee %[1]s --help.\n", command, err)
		return 1
	}
	if s.Parsed != nil {
		s.Parsed(set)
	}
	started := time.Now()
	err = s.run(ctx, set, stderr, func(urls []string) {
		printf(stdout, "%s is ready at %s (%d ms)\n", command, strings.Join(urls, ", "), time.Since(started).Milliseconds())
	})
	if err != nil {
		printf(stderr, "%s: %v\n", command, err)
		return 1
	}
	return 0
}

func (s Service) about() string {
	if s.Variables == nil {
		return s.About
	}
	return s.About + "\n\nWithout FILE and without an --override of the bootstrap servers, the variables of its container\n" +
		"image configure it (" + s.Variables.Prefix + "*), and it listens on all interfaces."
}

func (s Service) run(ctx context.Context, set *options.Set, stderr io.Writer, greet func(urls []string)) error {
	log, level, err := newLog(stderr, os.Environ())
	if err != nil {
		return err
	}
	reporter := health.Start(s.Name, log)
	defer reporter.Close()
	if _, err := limitMemory("", os.Environ(), cgroupMemoryLimit(os.DirFS("/")), log); err != nil {
		return err
	}
	defer keepMemory(os.Environ()).close()
	files := set.Rest()
	c, err := s.configure(files, set.All("override"), os.Environ(), noticeLog(log, os.Environ()))
	if err != nil {
		return err
	}
	if c.Image != "" && lookup(os.Environ(), levelVariable) == "" {
		level.Set(imageLevel(cmp.Or(c.LogLevel, lookup(os.Environ(), log4jVariable)), log))
	}
	if err := c.AwaitKafka(ctx, log); err != nil || (c.Image != "" && ctx.Err() != nil) {
		return err
	}
	env := httpd.Environment{Log: log, Version: s.Version, Ready: func(urls []string) {
		reporter.Set(serviceStatus(ctx, s.Name))
		greet(urls)
		if err := notify(os.Environ(), notifyReady); err != nil {
			log.Warn("cannot notify the service manager", "error", err)
		}
	}}
	if s.MoreFiles != "" {
		return s.RunWithFiles(ctx, c.Properties, files[min(1, len(files)):], env)
	}
	return s.Run(ctx, c.Properties, env)
}
