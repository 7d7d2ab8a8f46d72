package io.queztl.e2e.operation;

import io.queztl.api.access.Role;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** What a run does. */
record Scenario(long seed, int hosts, List<Action> actions) {
    /** Returns one in which an admin takes steps one after the other, each on a host. */
    static Scenario of(int hosts, List<Map.Entry<Integer, Step>> steps) {
        List<Action> actions = new ArrayList<>();
        for (Map.Entry<Integer, Step> step : steps) {
            int number = actions.size() + 1;
            actions.add(new Action(number, number, 0, step.getKey(), Role.ADMIN, step.getValue()));
        }
        return new Scenario(0, hosts, actions);
    }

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
