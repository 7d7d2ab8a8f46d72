/** The client for OCI registries: pull, push, logins, proxies and retries. */
package io.queztl.guests.registry;
