package io.queztl.daemon;

import io.queztl.api.access.AccessService;
import io.queztl.api.access.Role;
import io.queztl.api.rpc.RpcJson;
import io.queztl.base.files.Home;
import io.queztl.base.json.JsonObject;
import io.queztl.base.json.RecordJson;
import java.io.IOException;
import java.time.Duration;
import java.util.Map;

/** {@code /v1/login}, {@code /v1/whoami}, {@code /v1/tokens} and {@code /v1/audit}. */
final class AccessRoutes {
    private static final int ENTRIES = 100;

    private final AccessService store;
    private final RecordJson json;

    private AccessRoutes(AccessService store, Home home) {
        this.store = store;
        json = RpcJson.of(home);
    }

    static void addTo(Router router, Access access, Home home) {
        AccessRoutes all = new AccessRoutes(access.store(), home);
        router.addOpenPost(
                "/v1/login",
                exchange -> {
                    exchange.header("Cache-Control", "no-store");
                    exchange.json(201, all.json.write(access.logIn(exchange)));
                });
        router.add(Role.VIEWER, "GET", "/v1/whoami", AccessRoutes::whoAmI);
        router.add(Role.ADMIN, "GET", "/v1/tokens", all::list);
        router.add(Role.ADMIN, "POST", "/v1/tokens", all::create);
        router.add(Role.ADMIN, "DELETE", "/v1/tokens/{token}", all::revoke);
        router.add(Role.ADMIN, "GET", "/v1/audit", all::audit);
    }

    private AccessService service(Exchange exchange) {
        return exchange.guarded(AccessService.class, store);
    }

    private static void whoAmI(Exchange exchange) throws IOException {
        exchange.json(
                200,
                Map.of(
                        "name",
                        exchange.caller().name(),
                        "role",
                        String.valueOf(exchange.caller().role())));
    }

    private void list(Exchange exchange) throws IOException {
        exchange.json(200, service(exchange).tokens().stream().map(json::write).toList());
    }

    private void create(Exchange exchange) throws Problem, IOException, InterruptedException {
        JsonObject body = exchange.requiredBody();
        String name = body.requiredText("name");
        Role role = Role.parse(body.requiredText("role"));
        long seconds = body.number("validSeconds", AccessService.DEFAULT_VALIDITY.toSeconds());
        body.finish();
        exchange.header("Cache-Control", "no-store");
        exchange.json(
                201,
                json.write(
                        service(exchange)
                                .createToken(
                                        name,
                                        role,
                                        seconds == 0 ? null : Duration.ofSeconds(seconds))));
    }

    private void revoke(Exchange exchange) throws IOException, InterruptedException {
        service(exchange).revokeToken(exchange.path("token"));
        exchange.noContent();
    }

    private void audit(Exchange exchange) throws Problem, IOException, InterruptedException {
        exchange.json(
                200,
                json.write(
                        service(exchange)
                                .audit(
                                        exchange.number(
                                                "limit", ENTRIES, AccessService.MAX_ENTRIES))));
    }
}
