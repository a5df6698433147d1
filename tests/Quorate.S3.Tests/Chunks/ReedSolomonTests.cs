using Quorate.Core;
using Quorate.Fixtures;
using Quorate.S3.Machine.Chunks;
using Xunit;

namespace Quorate.S3.Tests.Chunks;

public sealed class ReedSolomonTests
{
    [Theory]
    [InlineData(0)]
    [InlineData(128)]
    [InlineData(256)]
    public void Every_vector_width_agrees_with_the_scalar_reference(int bits)
    {
        for (int factor = 0; factor < 256; factor++)
        {
            byte[] source = [.. Enumerable.Range(0, 256 + factor).Select(static i => (byte)i)];
            byte[] target = ChunkCluster.Bytes(source.Length);
            byte[] expected = [.. source.Zip(target, (a, b) => (byte)(GaloisField.Multiply((byte)factor, a) ^ b))];
            GaloisField.MultiplyAdd((byte)factor, source, target, bits);
            Assert.Equal(expected, target);
        }
    }

    [Fact]
    public void The_fragments_never_change() => Assert.Equal(
        ["303132", "333435", "363738", "390000", "b86587", "b1e1ea"],
        Encode(new(4, 2), "0123456789"u8.ToArray()).Select(static fragment => Convert.ToHexStringLower(fragment)));

    [Theory]
    [InlineData(2, 1, 200_001)]
    [InlineData(4, 2, 1)]
    [InlineData(4, 2, 1000)]
    [InlineData(6, 3, 1001)]
    [InlineData(8, 4, 333)]
    [InlineData(14, 2, 500)]
    public void Any_k_fragments_restore_all_others(int data, int parity, int length)
    {
        var scheme = new ErasureScheme(data, parity);
        byte[] chunk = ChunkCluster.Bytes(length);
        byte[][] fragments = Encode(scheme, chunk);
        Assert.Equal(chunk, fragments.SelectMany(static fragment => fragment).Take(length).ToArray());
        int[] all = [.. Enumerable.Range(0, scheme.Fragments)];
        foreach (int kept in Enumerable.Range(0, 1 << all.Length).Where(bits => int.PopCount(bits) == data))
        {
            int[] known = [.. all.Where(i => ((kept >> i) & 1) == 1).Reverse()];
            foreach (int lost in all.Except(known))
            {
                byte[] factors = ReedSolomon.Solve(scheme, known, lost);
                byte[] restored = new byte[fragments[0].Length];
                for (int i = 0; i < data; i++)
                {
                    GaloisField.MultiplyAdd(factors[i], fragments[known[i]], restored, maxVectorBits: 0);
                }

                Assert.Equal(fragments[lost], restored);
            }
        }
    }

    // Pooled blocks are not empty.
    private static byte[][] Encode(ErasureScheme scheme, byte[] chunk) => Array.ConvertAll(
        ReedSolomon.Encode(scheme, [.. chunk.Chunk(777)], static () => ChunkCluster.Bytes(ChunkHeader.BlockBytes)),
        static fragment => fragment.SelectMany(static segment => segment).ToArray());
}
