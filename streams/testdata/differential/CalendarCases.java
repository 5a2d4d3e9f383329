import java.time.Duration;
import java.time.Instant;
import java.time.LocalDate;
import java.time.Period;
import java.time.ZoneId;
import java.time.temporal.TemporalAdjuster;
import java.time.temporal.TemporalAdjusters;
import java.util.List;
import java.util.Map;
import org.apache.kafka.streams.kstream.*;
import org.apache.kafka.streams.kstream.internals.TimeWindow;

/** Custom windows that follow java.time's calendar. window_calendar_test.go has the same topologies. */
final class CalendarCases {
    /** Each second of the input's time counts as the given number of hours after the day from. */
    static Case calendar(String name, String zoneName, TemporalAdjuster first, Period length, String from, int hours) {
        ZoneId zone = ZoneId.of(zoneName);
        long origin = Instant.parse(from + "T00:00:00Z").toEpochMilli();
        Windows<TimeWindow> windows = new Windows<>() {
            @Override
            public Map<Long, TimeWindow> windowsFor(long timestamp) {
                LocalDate date = Instant.ofEpochMilli(timestamp).atZone(zone).toLocalDate().with(first);
                long start = date.atStartOfDay(zone).toInstant().toEpochMilli();
                return Map.of(start, new TimeWindow(start, date.plus(length).atStartOfDay(zone).toInstant().toEpochMilli()));
            }

            @Override
            public long size() {
                return Duration.ofDays(40).toMillis();
            }

            @Override
            public long gracePeriodMs() {
                return Duration.ofHours(3).toMillis();
            }
        };
        Consumed<String, String> scaled = Consumed.with(WindowCases.TEXT, WindowCases.TEXT)
            .withTimestampExtractor((r, partitionTime) -> origin + r.timestamp() * 3600 * hours);
        return new Case(name, b -> WindowCases.write(b.stream("in", scaled).groupByKey().windowedBy(windows)
            .aggregate(() -> "", WindowCases.ADD, WindowCases.store()), WindowCases.WINDOW, WindowCases.TEXT));
    }

    static List<Case> cases() {
        return List.of(
            calendar("days", "Europe/Berlin", d -> d, Period.ofDays(1), "2021-10-29", 1),
            calendar("days-without-midnight", "America/Sao_Paulo", d -> d, Period.ofDays(1), "2017-10-13", 1),
            calendar("weeks", "America/New_York", TemporalAdjusters.previousOrSame(java.time.DayOfWeek.MONDAY), Period.ofWeeks(1), "2021-03-04", 4),
            calendar("months", "Australia/Sydney", TemporalAdjusters.firstDayOfMonth(), Period.ofMonths(1), "2019-12-10", 24));
    }
}
