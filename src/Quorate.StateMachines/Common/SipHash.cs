using System.Buffers.Binary;
using System.Numerics;
using System.Runtime.CompilerServices;

namespace Quorate.StateMachines.Common;

/// <summary>
/// SipHash-2-4 with 128 bits (Aumasson and Bernstein, "SipHash: a fast short-input PRF", 2012): who does not know the key cannot find two inputs that are alike.
/// </summary>
/// <remarks>.NET has it nowhere, and the hashes of System.IO.Hashing are not made against people who look for collisions.</remarks>
internal static class SipHash
{
    public static UInt128 Compute(ReadOnlySpan<byte> bytes, UInt128 key)
    {
        unchecked
        {
            var state = new State((ulong)key, (ulong)(key >> 64));
            ulong last = (ulong)bytes.Length << 56;
            for (; bytes.Length >= sizeof(ulong); bytes = bytes[sizeof(ulong)..]) { state.Add(BinaryPrimitives.ReadUInt64LittleEndian(bytes)); }
            for (int i = 0; i < bytes.Length; i++) { last |= (ulong)bytes[i] << (8 * i); }
            state.Add(last);
            return state.Finish();
        }
    }

    private ref struct State(ulong low, ulong high)
    {
        private ulong _v0 = low ^ 0x736F6D6570736575;
        private ulong _v1 = high ^ 0x646F72616E646F6D ^ 0xEE;
        private ulong _v2 = low ^ 0x6C7967656E657261;
        private ulong _v3 = high ^ 0x7465646279746573;

        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        public void Add(ulong word)
        {
            _v3 ^= word;
            Mix(2);
            _v0 ^= word;
        }

        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        public UInt128 Finish()
        {
            _v2 ^= 0xEE;
            Mix(4);
            ulong first = _v0 ^ _v1 ^ _v2 ^ _v3;
            _v1 ^= 0xDD;
            Mix(4);
            return new(_v0 ^ _v1 ^ _v2 ^ _v3, first);
        }

        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        private void Mix(int rounds)
        {
            unchecked
            {
                (ulong v0, ulong v1, ulong v2, ulong v3) = (_v0, _v1, _v2, _v3);
                for (int i = 0; i < rounds; i++)
                {
                    v0 += v1;
                    v2 += v3;
                    v1 = BitOperations.RotateLeft(v1, 13) ^ v0;
                    v3 = BitOperations.RotateLeft(v3, 16) ^ v2;
                    v0 = BitOperations.RotateLeft(v0, 32);
                    v2 += v1;
                    v0 += v3;
                    v1 = BitOperations.RotateLeft(v1, 17) ^ v2;
                    v3 = BitOperations.RotateLeft(v3, 21) ^ v0;
                    v2 = BitOperations.RotateLeft(v2, 32);
                }

                (_v0, _v1, _v2, _v3) = (v0, v1, v2, v3);
            }
        }
    }
}
