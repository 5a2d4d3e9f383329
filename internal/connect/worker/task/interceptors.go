package task

import (
	"maps"
	"slices"
	"strings"

	"barnabas/client"
	"barnabas/internal/base/settings"
)

const interceptorsKey = "interceptor.classes"

// isMonitoringInterceptor reports whether a class is one of Confluent's two interceptors that
// only send statistics to Control Center. Any other may change records, so the client refuses it.
func isMonitoringInterceptor(class string) bool {
	const prefix = "io.confluent.monitoring.clients.interceptor.Monitoring"
	return class == prefix+"ProducerInterceptor" || class == prefix+"ConsumerInterceptor"
}

// withoutMonitoring removes the monitoring interceptors and their settings from p, and returns p.
func withoutMonitoring(p client.Properties) client.Properties {
	others := slices.DeleteFunc(settings.List(p[interceptorsKey]), isMonitoringInterceptor)
	delete(p, interceptorsKey)
	if len(others) > 0 {
		p[interceptorsKey] = strings.Join(others, ",")
	}
	maps.DeleteFunc(p, func(name, _ string) bool { return strings.HasPrefix(name, "confluent.monitoring.interceptor.") })
	return p
}

// monitoringWarnings returns a warning if the client properties that were set under prefix name
// a monitoring interceptor.
func monitoringWarnings(prefix string, p map[string]string) []string {
	if !slices.ContainsFunc(settings.List(p[interceptorsKey]), isMonitoringInterceptor) {
		return nil
	}
	return []string{prefix + interceptorsKey + " has no effect: Confluent's monitoring interceptors are not run, so Control Center gets no statistics"}
}
