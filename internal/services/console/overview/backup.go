package overview

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"
	"time"

	"barnabas/internal/backup/status"
	"barnabas/internal/base/ptr"
	"barnabas/internal/clientkit/doctor"
	"barnabas/internal/httpd"
	"barnabas/internal/services/console/backend"
)

// clusterIDWait is short, because the backup matters most when the cluster is down.
const clusterIDWait = 2 * time.Second

type backupStatus struct {
	backend.Partial
	status.Report
}

func statusReader(service *backend.Service) doctor.StatusReader {
	return func(ctx context.Context, report any) error {
		err := service.Do(ctx, http.MethodGet, status.Path, nil, report)
		if refusal, ok := errors.AsType[*httpd.Error](err); ok && refusal.Status() == http.StatusForbidden {
			return doctor.ErrDenied
		}
		return err
	}
}

// errorOf returns the response for a service whose status doctor could not get.
func errorOf(failure *doctor.Finding) error {
	code := http.StatusBadGateway
	if failure.Unchecked {
		code = http.StatusForbidden
	}
	return httpd.Errorf(code, "%s", strings.Join(slices.Concat([]string{failure.Problem, failure.Action}, failure.Examples), " "))
}

func describeBackup(r *backend.Request) (any, error) {
	if !r.Backup.Configured() {
		return nil, httpd.Errorf(404, "The console knows no backup service. Start it with --backup-url.")
	}
	var response backupStatus
	id, err := clusterID(r)
	if err != nil {
		response.Lacks("whether this is the backup of this cluster", err)
	}
	ctx, cancel := context.WithTimeout(r.Context(), checkTimeout)
	defer cancel()
	report, failure := doctor.ReadBackup(ctx, statusReader(r.Backup), id)
	if failure != nil {
		return nil, errorOf(failure)
	}
	response.Report = report
	return response, nil
}

func clusterID(r *backend.Request) (string, error) {
	ctx, cancel := context.WithTimeout(r.Context(), clusterIDWait)
	defer cancel()
	session := r.Session
	return backend.CachedUntil(ctx, session, "cluster id", time.Minute, func(ctx context.Context) (string, error) {
		metadata, err := session.MetadataOf(ctx, []string{})
		if err != nil {
			return "", err
		}
		return ptr.Value(metadata.ClusterID), nil
	})
}

func describeStandby(r *backend.Request) (any, error) {
	if !r.Standby.Configured() {
		return nil, httpd.Errorf(404, "The console knows no standby service. Start it with --standby-url.")
	}
	ctx, cancel := context.WithTimeout(r.Context(), checkTimeout)
	defer cancel()
	report, failure := doctor.ReadStandby(ctx, statusReader(r.Standby))
	if failure != nil {
		return nil, errorOf(failure)
	}
	return report, nil
}
