package httpd

import "fmt"

const (
	metricsUsersKey = "authentication.metrics.users"
	metricsPath     = "/metrics"
)

// LimitToMetrics reads the key that lists the users who may request only /metrics, so that the
// password of a monitoring system cannot change anything. It must be called before the first Check.
func (u *Users) LimitToMetrics(s *Settings) error {
	u.onlyMetrics = s.List(metricsUsersKey, "")
	for _, name := range u.onlyMetrics {
		if (*u.byName.Load())[name] == nil { // a misspelled name would leave the user unlimited
			return fmt.Errorf("%s: the file of users has no user %q", metricsUsersKey, name)
		}
	}
	return nil
}

// readMetricsUsers reads the file of users beside a service's own method, or returns nil without one.
func readMetricsUsers(s *Settings) *Users {
	path := s.Text(UsersFileKey, "")
	if path == "" {
		return nil
	}
	s.Text(metricsUsersKey, "") // all users are limited
	users, err := openUsers(path, []string{"**"})
	if err != nil {
		s.Fail(fmt.Errorf("%s: %w", UsersFileKey, err))
	}
	return users
}
