/*
 * The stream to the host: the Unix socket that QUEZTL_GPU_SOCKET names, else the VirtIO GPU if this
 * process may use one, else vsock.
 */
#include "driver.h"

#include <errno.h>
#include <sys/auxv.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <linux/vm_sockets.h>

#define COMPUTE_PORT 0x51475055
#define CONNECT_SECONDS 60

static int stream = -1, through_gpu;

static int connect_to(const void *address, socklen_t size)
{
    int family = ((const struct sockaddr *)address)->sa_family, failed;
    stream = socket(family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (stream < 0) return 0;
    /* The default of two seconds is too short on a busy host. */
    if (family == AF_VSOCK)
        setsockopt(stream, AF_VSOCK, SO_VM_SOCKETS_CONNECT_TIMEOUT_OLD,
                   (long[]){CONNECT_SECONDS, 0}, 2 * sizeof(long));
    do failed = connect(stream, address, size);
    while (failed && errno == EINTR);
    if (failed) close(stream);
    return !failed;
}

int transport_open(void)
{
    const char *path = getauxval(AT_SECURE) ? NULL : getenv("QUEZTL_GPU_SOCKET");
    if (path) {
        struct sockaddr_un local = {.sun_family = AF_UNIX};
        if (strlen(path) >= sizeof local.sun_path) return 0;
        strcpy(local.sun_path, path);
        return connect_to(&local, sizeof local);
    }
    through_gpu = drm_open();
    if (through_gpu) return 1;
    struct sockaddr_vm host = {
        .svm_family = AF_VSOCK, .svm_cid = VMADDR_CID_HOST, .svm_port = COMPUTE_PORT};
    return connect_to(&host, sizeof host);
}

static int send_all(const char *from, size_t bytes)
{
    while (bytes) {
        ssize_t done = send(stream, from, bytes, MSG_NOSIGNAL);
        if (done < 0 && errno != EINTR) return 0;
        if (done > 0) from += done, bytes -= done;
    }
    return 1;
}

int transport_send(const void *fields, size_t field_bytes, const void *data, size_t data_bytes)
{
    if (through_gpu) return drm_send(fields, field_bytes, data, data_bytes);
    return send_all(fields, field_bytes) && send_all(data, data_bytes);
}

int transport_receive(void *to, size_t bytes)
{
    if (through_gpu) return drm_receive(to, bytes);
    while (bytes) {
        ssize_t done = recv(stream, to, bytes, 0);
        if (done == 0 || (done < 0 && errno != EINTR)) return 0;
        if (done > 0) to = (char *)to + done, bytes -= done;
    }
    return 1;
}
