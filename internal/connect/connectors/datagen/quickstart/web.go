package quickstart

import (
	"net/http"
	"strconv"
)

// userID is the same in users, page views, trades and transactions, so that they can be joined.
func userID() object { return matching("User_[1-9]") }

func userFields() []object {
	return []object{
		field("registertime", between("long", start2024, start2025)),
		field("userid", userID()),
		field("regionid", matching("Region_[1-9]")),
		field("gender", oneOf("FEMALE", "MALE", "OTHER")),
	}
}

func users() object { return record("ksql.users", userFields()...) }

func usersWithContacts() object {
	interests := typed("array").with("items", "string").rows(6, func(i int) any {
		return []string{cycle(i, "Cooking", "Cycling", "Music"), cycle(i, "Books", "Gardening")}
	})
	contact := typed("map").with("values", "string").rows(cities, func(i int) any {
		return object{"phone": phone(i), "city": city(i), "state": stateCode(i), "zipcode": zipCode(i)}
	})
	return record("ksql.users", append(userFields(), field("interests", interests), field("contactinfo", contact))...)
}

func pageviews() object {
	return record("ksql.pageviews",
		field("viewtime", counting("long", 1, 10)),
		field("userid", userID()),
		field("pageid", matching("Page_[1-9][0-9]")))
}

func statusCodes() []int { return []int{200, 302, 404, 405, 406, 407} }

func clickstream() object {
	codes := statusCodes()
	return record("clickstream.events",
		field("ip", oneOfFirst(36, ipAddress)),
		field("userid", between("int", 1, 41)),
		field("remote_user", oneOf("-")),
		field("time", counting("string", 1, 10)),
		field("_time", counting("long", 1, 10)),
		field("request", matching(`GET /(index\.html|catalog\.html|basket\.html|account/sign-in\.html|images/banner\.png) HTTP/1\.1`)),
		field("status", oneOfFirst(len(codes), func(i int) string { return strconv.Itoa(codes[i]) })),
		field("bytes", matching("[1-9][0-9]{2,4}")),
		field("referrer", oneOf("-")),
		field("agent", oneOf("Mozilla/5.0 (X11; Linux x86_64) ExampleBrowser/12.0", "Mozilla/5.0 (Mobile) ExampleBrowser/11.4", "ExampleCrawler/2.0")))
}

func clickstreamCodes() object {
	codes := statusCodes()
	return record("clickstream.codes", field("code", "int"), field("definition", "string")).rows(len(codes), func(i int) any {
		return object{"code": codes[i], "definition": http.StatusText(codes[i])}
	})
}

func clickstreamUsers() object {
	return record("clickstream.users",
		field("user_id", counting("int", 1, 1)),
		field("username", oneOfFirst(40, userName)),
		field("registered_at", between("long", start2024, start2025)),
		field("first_name", oneOfFirst(firstNames, firstName)),
		field("last_name", oneOfFirst(lastNames, lastName)),
		field("city", oneOfFirst(cities, city)),
		field("level", oneOf("Silver", "Gold", "Platinum")))
}

func ratings() object {
	return record("ksql.ratings",
		field("rating_id", counting("long", 1, 1)),
		field("user_id", between("int", 1, 21)),
		field("stars", between("int", 1, 6)),
		field("route_id", between("int", 1, 10_000)),
		field("rating_time", counting("long", 1, 12)),
		field("channel", oneOf("android", "iOS", "iOS-test", "web")),
		field("message", oneOf("left on time and arrived early", "my suitcase went somewhere else", "the crew was kind to my children",
			"two hours at the gate without news", "good coffee, narrow seats", "rebooking took one minute", "bad connection, long queue")))
}

const (
	firstPlayer = 1001
	playerCount = 100
)

func gameRoomID() object { return between("int", 1000, 5000) }

func games() object {
	return record("gaming.gaming_games",
		field("id", gameRoomID()),
		field("room_name", matching("(Maze|Rally|Siege) -- (Beginner|Regular|Master)")),
		field("created_date", clock(60_000)))
}

func players() object {
	return record("gaming.gaming_players", field("player_id", "int"), field("player_name", "string"), field("ip", "string")).
		rows(playerCount, func(i int) any {
			return object{"player_id": firstPlayer + i, "player_name": fullName(i), "ip": ipAddress(i)}
		})
}

func playerActivity() object {
	return record("gaming.gaming_player_activity",
		field("player_id", between("int", firstPlayer, firstPlayer+playerCount)),
		field("game_room_id", gameRoomID()),
		field("points", between("int", 10, 500)),
		field("coordinates", matching(`\[\d\d,\d\d\]`)))
}
