import java.util.List;
import org.apache.kafka.streams.kstream.StreamJoined;
import org.apache.kafka.streams.state.BuiltInDslStoreSuppliers;

/** A left join without JoinCases.unthrottled, to show what that changes. */
final class ThrottledCases {
    static List<Case> cases() {
        return List.of(new Case("left", b -> JoinCases.in(b).leftJoin(JoinCases.other(b), JoinCases.PAIR, JoinCases.window(3, 3, 2),
            StreamJoined.with(JoinCases.TEXT, JoinCases.TEXT, JoinCases.TEXT).withStoreName("join")
                .withDslStoreSuppliers(BuiltInDslStoreSuppliers.ROCKS_DB)).to("out")).topics("in", "other").records(150));
    }
}
