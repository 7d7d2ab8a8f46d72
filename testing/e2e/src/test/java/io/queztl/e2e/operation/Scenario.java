package io.queztl.e2e.operation;

import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** What a run does. */
record Scenario(long seed, int hosts, List<Action> actions) {
    Scenario with(List<Action> other) {
        return new Scenario(seed, hosts, other);
    }

    Set<Place> places() {
        Set<Place> places = EnumSet.noneOf(Place.class);
        actions.stream()
                .flatMap(each -> Stream.ofNullable(each.step().place()))
                .forEach(places::add);
        return places;
    }

    List<List<Action>> rounds() {
        return List.copyOf(
                actions.stream()
                        .collect(
                                Collectors.groupingBy(
                                        Action::round, TreeMap::new, Collectors.toList()))
                        .values());
    }
}
