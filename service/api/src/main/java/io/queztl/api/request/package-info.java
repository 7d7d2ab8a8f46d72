/** What the REST API and Docker's API share: limits, connections, JSON bodies and the error log. */
@NullMarked
package io.queztl.api.request;

import org.jspecify.annotations.NullMarked;
