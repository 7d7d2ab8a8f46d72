/** Keys, certificates and mutual TLS between the processes of a cluster. */
package io.queztl.base.tls;
