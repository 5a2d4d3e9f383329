package quickstart

// device is the same in the devices and the firewall logs, so that they can be joined.
func device() object { return oneOfFirst(100, ipAddress) }

func deviceInformation() object {
	return record("device_information.device_information",
		field("device_ip", device()),
		field("mac_address", matching("00-00-5E-00-53-[0-9A-F]{2}")),
		field("owner", oneOfFirst(100, fullName)))
}

func siemLogs() object {
	endpoint := func(name string) object {
		return field(name, record(name, field("ip", device()), field("port", between("int", 1024, 65_536))))
	}
	return record("siem_logs.siem_logs",
		field("hostname", device()),
		field("action", oneOf("allow", "deny")),
		field("l4", oneOf("tcp")),
		field("access_group", matching("admin|group-[1-4]")),
		endpoint("source"),
		endpoint("destination"))
}

func syslogLogs() object {
	const message = "(session|connection|job) (opened|closed|refused|timed out)"
	return record("syslogs.syslog_logs",
		field("name", matching("(auth|disk|link|task)Event")),
		field("type", oneOf("CEF", "RFC3164", "RFC5424", "UNKNOWN")),
		field("message", matching(message)),
		field("host", oneOfFirst(10, ipAddress)),
		field("version", oneOf("1.0.0")),
		field("tag", oneOf("system")),
		field("level", between("int", 0, 192)),
		field("facility", oneOf("authpriv", "cron", "daemon", "syslog")),
		field("severity", between("int", 0, 8)),
		field("appName", oneOf("BACKUP", "GATEWAY", "MAILER", "SCHEDULER")),
		field("remoteAddress", device()),
		field("rawMessage", matching(`\<<1-191>>`+message)),
		field("processId", matching("<100-32767>")),
		field("messageId", matching("<100-999>")),
		field("deviceVendor", oneOfFirst(5, lastName)),
		field("deviceProduct", oneOf("firewall", "router", "switch")),
		field("deviceVersion", matching(`[1-5]\.0`)),
		field("ts", counting("long", start2025, 100)))
}
