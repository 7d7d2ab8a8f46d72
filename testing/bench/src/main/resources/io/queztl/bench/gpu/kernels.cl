/* The kernels of './dev bench --gpu', written plainly, as for a real GPU. All take the same arguments. */

__kernel void saxpy(__global float *y, __global const float *x, int n) {
    size_t i = get_global_id(0);
    y[i] = 1.5f * x[i] + y[i];
}

#define TILE 16

/* The product of two n x n matrices, which lie one behind the other. */
__kernel void sgemm(__global float *c, __global const float *a, int n) {
    __local float tileA[TILE][TILE], tileB[TILE][TILE];
    __global const float *b = a + n * n;
    int x = get_local_id(0), y = get_local_id(1);
    int column = get_global_id(0), row = get_global_id(1);
    float sum = 0;
    for (int t = 0; t < n; t += TILE) {
        tileA[y][x] = a[row * n + t + x];
        tileB[y][x] = b[(t + y) * n + column];
        barrier(CLK_LOCAL_MEM_FENCE);
        for (int k = 0; k < TILE; k++) sum += tileA[y][k] * tileB[k][x];
        barrier(CLK_LOCAL_MEM_FENCE);
    }
    c[row * n + column] = sum;
}

/* Each group of 256 work-items sums 1024 numbers. */
__kernel void reduction(__global float *sums, __global const float *in, int n) {
    __local float partial[256];
    uint local_id = get_local_id(0), i = get_global_id(0);
    partial[local_id] = in[i] + in[i + n] + in[i + 2 * n] + in[i + 3 * n];
    barrier(CLK_LOCAL_MEM_FENCE);
    for (uint distance = 128; distance > 0; distance >>= 1) {
        if (local_id < distance) partial[local_id] += partial[local_id + distance];
        barrier(CLK_LOCAL_MEM_FENCE);
    }
    if (local_id == 0) sums[get_group_id(0)] = partial[0];
}

#define RIGHT(x, n) rotate((uint)(x), (uint)(32 - (n)))

__constant uint K[64] = {
    0x428a2f98, 0x71374491, 0xb5c0fbcf, 0xe9b5dba5, 0x3956c25b, 0x59f111f1, 0x923f82a4, 0xab1c5ed5,
    0xd807aa98, 0x12835b01, 0x243185be, 0x550c7dc3, 0x72be5d74, 0x80deb1fe, 0x9bdc06a7, 0xc19bf174,
    0xe49b69c1, 0xefbe4786, 0x0fc19dc6, 0x240ca1cc, 0x2de92c6f, 0x4a7484aa, 0x5cb0a9dc, 0x76f988da,
    0x983e5152, 0xa831c66d, 0xb00327c8, 0xbf597fc7, 0xc6e00bf3, 0xd5a79147, 0x06ca6351, 0x14292967,
    0x27b70a85, 0x2e1b2138, 0x4d2c6dfc, 0x53380d13, 0x650a7354, 0x766a0abb, 0x81c2c92e, 0x92722c85,
    0xa2bfe8a1, 0xa81a664b, 0xc24b8b70, 0xc76c51a3, 0xd192e819, 0xd6990624, 0xf40e3585, 0x106aa070,
    0x19a4c116, 0x1e376c08, 0x2748774c, 0x34b0bcb5, 0x391c0cb3, 0x4ed8aa4a, 0x5b9cca4f, 0x682e6ff3,
    0x748f82ee, 0x78a5636f, 0x84c87814, 0x8cc70208, 0x90befffa, 0xa4506ceb, 0xbef9a3f7, 0xc67178f2};

/* Compresses n blocks, each of which starts with the hash so far. */
__kernel void sha256(__global float *out, __global const float *in, int n) {
    uint id = get_global_id(0), w[64];
    uint hash[8] = {0x6a09e667, 0xbb67ae85, 0x3c6ef372, 0xa54ff53a,
                    0x510e527f, 0x9b05688c, 0x1f83d9ab, 0x5be0cd19};
    for (int i = 0; i < 16; i++) w[i] = id * 16 + i;
    for (int block = 0; block < n; block++) {
        for (int i = 16; i < 64; i++) {
            uint x = w[i - 15], y = w[i - 2];
            w[i] = w[i - 16] + (RIGHT(x, 7) ^ RIGHT(x, 18) ^ x >> 3) + w[i - 7]
                   + (RIGHT(y, 17) ^ RIGHT(y, 19) ^ y >> 10);
        }
        uint a = hash[0], b = hash[1], c = hash[2], d = hash[3];
        uint e = hash[4], f = hash[5], g = hash[6], h = hash[7];
        for (int i = 0; i < 64; i++) {
            uint t1 = h + (RIGHT(e, 6) ^ RIGHT(e, 11) ^ RIGHT(e, 25)) + ((e & f) ^ (~e & g)) + K[i] + w[i];
            uint t2 = (RIGHT(a, 2) ^ RIGHT(a, 13) ^ RIGHT(a, 22)) + ((a & b) ^ (a & c) ^ (b & c));
            h = g, g = f, f = e, e = d + t1, d = c, c = b, b = a, a = t1 + t2;
        }
        hash[0] += a, hash[1] += b, hash[2] += c, hash[3] += d;
        hash[4] += e, hash[5] += f, hash[6] += g, hash[7] += h;
        for (int i = 0; i < 8; i++) w[i] = hash[i];
    }
    out[id] = hash[0] >> 16;
}

/* The acceleration of each of n bodies, which are a place and a mass. */
__kernel void nbody(__global float4 *accelerations, __global const float4 *bodies, int n) {
    float4 self = bodies[get_global_id(0)];
    float x = 0, y = 0, z = 0;
    for (int i = 0; i < n; i++) {
        float4 other = bodies[i];
        float dx = other.x - self.x, dy = other.y - self.y, dz = other.z - self.z;
        float inverse = rsqrt(dx * dx + dy * dy + dz * dz + 0.01f);
        float pull = other.w * inverse * inverse * inverse;
        x += dx * pull, y += dy * pull, z += dz * pull;
    }
    accelerations[get_global_id(0)] = (float4)(x, y, z, 0);
}

/* Filters an n x n image, whose edges repeat, with the 5 x 5 weights that lie behind it. */
__kernel void convolution(__global float *out, __global const float *image, int n) {
    __global const float *weights = image + n * n;
    int x = get_global_id(0), y = get_global_id(1);
    float sum = 0;
    for (int j = -2; j <= 2; j++)
        for (int i = -2; i <= 2; i++)
            sum += image[clamp(y + j, 0, n - 1) * n + clamp(x + i, 0, n - 1)] * weights[j * 5 + i + 12];
    out[y * n + x] = sum;
}
