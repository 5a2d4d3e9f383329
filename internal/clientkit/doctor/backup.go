package doctor

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"

	"barnabas/internal/backup/status"
	"barnabas/internal/base/httpclient"
)

const maxStatusBytes = 1 << 20

// StatusReader decodes the status of the backup or the standby service into report.
type StatusReader func(ctx context.Context, report any) error

// ErrDenied is the error of a StatusReader whose user may not read the status. It says nothing about the service.
var ErrDenied = errors.New("the service does not accept this user")

// ReadBackup returns the backup's status, or the finding that says why there is none. clusterID is empty if it is unknown.
func ReadBackup(ctx context.Context, read StatusReader, clusterID string) (report status.Report, failure *Finding) {
	err := read(ctx, &report)
	if err == nil && report.Store == "" {
		err = errors.New("it sent an unexpected response, not that of barnabas backup")
	}
	switch {
	case err != nil:
		return status.Report{}, serviceFailure(backupCheck, err,
			"If barnabas backup is not running, new records are not protected: start it. Otherwise check --backup-url and the service's listeners.")
	case report.ClusterID != "" && clusterID != "" && report.ClusterID != clusterID:
		return status.Report{}, &Finding{Severity: Critical, Problem: fmt.Sprintf("The backup service protects another cluster, %s.", report.ClusterID),
			Action: "Check --backup-url, and bootstrap.servers of that service."}
	}
	return report, nil
}

// ReadStandby is ReadBackup for the follower. The cluster may be its source or its standby, so no ids are compared.
func ReadStandby(ctx context.Context, read StatusReader) (report status.StandbyReport, failure *Finding) {
	err := read(ctx, &report)
	if err == nil && report.Phase == "" {
		err = errors.New("it sent an unexpected response, not that of barnabas standby")
	}
	if err != nil {
		return status.StandbyReport{}, serviceFailure(standbyCheck, err,
			"If barnabas standby is not running, a promotion takes longer and longer: start it. Otherwise check --standby-url and the service's listeners.")
	}
	return report, nil
}

func serviceFailure(service string, err error, action string) *Finding {
	if errors.Is(err, ErrDenied) {
		return &Finding{Severity: Note, Unchecked: true, Problem: fmt.Sprintf("Not checked, for lack of a permission: the %s service.", service),
			Action: "Use a login that the service accepts."}
	}
	return &Finding{Severity: Critical, Problem: fmt.Sprintf("The %s service does not report its status.", service), Examples: []string{err.Error()}, Action: action}
}

// checkBackup passes on the problems that the backup service reports.
func (e *exam) checkBackup(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, e.Timeout)
	defer cancel()
	report, failure := ReadBackup(ctx, e.Backup, e.report.ClusterID)
	if failure != nil {
		e.record(*failure)
	}
	e.addProblems(report.Problems)
}

// checkStandby passes on the problems that the follower reports.
func (e *exam) checkStandby(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, e.Timeout)
	defer cancel()
	report, failure := ReadStandby(ctx, e.Standby)
	if failure != nil {
		e.record(*failure)
	}
	e.addProblems(report.Problems)
}

func (e *exam) addProblems(problems []status.Problem) {
	for _, p := range problems {
		e.add(Severity(p.Severity), p.Text, p.Action, p.Details...)
	}
}

func (e *exam) readerOf(service *url.URL) StatusReader {
	return func(ctx context.Context, report any) error {
		body, err := e.readStatus(ctx, service)
		if err == nil && json.Unmarshal(body, report) != nil {
			err = errors.New("it sent an unexpected response")
		}
		if err != nil {
			return fmt.Errorf("%s: %w", service.Host, err)
		}
		return nil
	}
}

func (e *exam) readStatus(ctx context.Context, service *url.URL) ([]byte, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, service.JoinPath(status.Path).String(), nil)
	if err != nil {
		return nil, err
	}
	req.Close = true
	var options httpclient.Options
	if e.AdminTLS != nil {
		options.TLS = e.AdminTLS(service.Hostname())
	}
	// A login that is meant for HTTPS is not sent without it.
	if user, password, ok := strings.Cut(e.AdminLogin, ":"); ok && (e.AdminTLS == nil || service.Scheme == "https") {
		req.SetBasicAuth(user, password)
	}
	resp, err := httpclient.New(options).Transport.RoundTrip(req)
	if err != nil {
		return nil, err
	}
	body, err := io.ReadAll(io.LimitReader(resp.Body, maxStatusBytes))
	switch err := cmp.Or(err, resp.Body.Close()); {
	case err != nil:
		return nil, err
	case resp.StatusCode == http.StatusUnauthorized:
		return nil, errors.New("it needs a valid login; set basic.auth.user.info in the file of --admin-config")
	case resp.StatusCode != http.StatusOK:
		return nil, fmt.Errorf("it responds with status %d", resp.StatusCode)
	}
	return body, nil
}
