using System.Numerics;

namespace Quorate.Core;

/// <summary>
/// A seeded pseudo-random generator: xoshiro256**, initialized by SplitMix64. The sequence that a given seed produces
/// must never change.
/// </summary>
/// <remarks>
/// See Blackman and Vigna, "Scrambled linear pseudorandom number generators" (2018). The generator is not
/// cryptographically secure.
/// </remarks>
public sealed class Prng
{
    private ulong _s0;
    private ulong _s1;
    private ulong _s2;
    private ulong _s3;

    /// <summary>Creates a generator. Any seed is valid, including 0.</summary>
    public Prng(ulong seed)
    {
        _s0 = SplitMix(ref seed);
        _s1 = SplitMix(ref seed);
        _s2 = SplitMix(ref seed);
        _s3 = SplitMix(ref seed);
    }

    /// <summary>
    /// Derives an independent generator for one component, so that drawing an extra number in that component does not
    /// change the sequences of other components.
    /// </summary>
    /// <param name="streamId">Any constant that identifies the component.</param>
    public Prng Split(ulong streamId) => unchecked(new(Next() ^ (streamId * 0x9E3779B97F4A7C15)));

    /// <summary>Returns a copy that produces the same sequence from here on.</summary>
    public Prng Clone() => (Prng)MemberwiseClone();

    /// <summary>64 random bits.</summary>
    public ulong Next()
    {
        unchecked
        {
            ulong result = BitOperations.RotateLeft(_s1 * 5, 7) * 9;
            ulong t = _s1 << 17;
            _s2 ^= _s0;
            _s3 ^= _s1;
            _s1 ^= _s2;
            _s0 ^= _s3;
            _s2 ^= t;
            _s3 = BitOperations.RotateLeft(_s3, 45);
            return result;
        }
    }

    /// <summary>Returns a uniformly distributed number in [0, <paramref name="bound"/>).</summary>
    /// <param name="bound">At least 1.</param>
    public int Below(int bound)
    {
        Invariant.Holds(bound > 0, $"bound is {bound}");
        return (int)(((UInt128)Next() * (uint)bound) >> 64);
    }

    /// <summary>Returns a number from <paramref name="low"/> to <paramref name="high"/>, inclusive.</summary>
    public long Between(long low, long high)
    {
        Invariant.Holds(low <= high, $"{low} to {high}");
        UInt128 count = (UInt128)(ulong)unchecked(high - low) + 1;
        return unchecked(low + (long)(ulong)((Next() * count) >> 64));
    }

    /// <summary>True with a probability of <paramref name="numerator"/> in <paramref name="denominator"/>.</summary>
    public bool Chance(int numerator, int denominator) => Below(denominator) < numerator;

    /// <summary>Fills a buffer with random bytes.</summary>
    public void Fill(Span<byte> buffer)
    {
        for (int i = 0; i < buffer.Length; i++) { buffer[i] = unchecked((byte)(Next() >> 56)); }
    }

    private static ulong SplitMix(ref ulong state)
    {
        unchecked
        {
            state += 0x9E3779B97F4A7C15;
            ulong z = state;
            z = (z ^ (z >> 30)) * 0xBF58476D1CE4E5B9;
            z = (z ^ (z >> 27)) * 0x94D049BB133111EB;
            return z ^ (z >> 31);
        }
    }
}
