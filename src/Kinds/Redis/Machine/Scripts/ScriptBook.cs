using System.Security.Cryptography;
using System.Text;
using Quorate.Core;
using Quorate.StateMachines.Transactions;

namespace Quorate.Redis.Machine;

/// <summary>
/// The scripts that were sent once: state like any other, so EVALSHA works on every member and after every change of leader. Rows: <c>03 's' | hash, 40 digits</c>: the
/// script; <c>03 'u' | hash</c>: the entry that used it last, about, as varuint.
/// </summary>
internal static class ScriptBook
{
    // Scripts whose hashes begin with the same two digits form a group. A full group evicts its least recently used
    // script, so a new script costs no scan of all others. The chance that 10,000 scripts fill one is below 1 in 10^6.
    private const int GroupDigits = 2;
    private const int MaxInGroup = 80;
    private const int MaxInAllBeforeGroups = 10_000;
    private const int KeptBetween = 10_000; // Entries: a use is written down only so often.
    private const byte Kind = (byte)'s';
    private const byte UseKind = (byte)'u';

    /// <summary>The name of a script: the SHA-1 of its bytes.</summary>
    public static string HashOf(ReadOnlySpan<byte> script)
    {
#pragma warning disable CA5350 // Redis' own choice of a name; nothing is secured by it.
        return Convert.ToHexStringLower(SHA1.HashData(script));
#pragma warning restore CA5350
    }

    /// <summary>A script by its name; null if nobody has sent it, or not for long.</summary>
    public static byte[]? Find(Dataset data, string hash) => data.Store.TryGet(Row(Kind, hash), out ReadOnlySpan<byte> script) ? script.ToArray() : null;

    /// <summary>How many there are.</summary>
    public static int Count(IStoreReader store)
    {
        int count = 0;
        using ICursor cursor = store.OpenCursor([0x03, Kind], [0x03, Kind + 1]);
        for (bool isValid = cursor.SeekFirst(); isValid; isValid = cursor.Next()) { count++; }
        return count;
    }

    /// <summary>True if a script is stored. Usually the row of its last use answers, not its source.</summary>
    /// <param name="data">Has the scripts.</param>
    /// <param name="hash">The script's name.</param>
    /// <param name="lastUse">The entry that used it last, about; 0 if none is known.</param>
    public static bool Has(Dataset data, string hash, out ulong lastUse)
    {
        bool isUsed = data.Store.TryGet(Row(UseKind, hash), out ReadOnlySpan<byte> value);
        lastUse = isUsed ? new ByteReader(value).VarUInt() : 0;
        return isUsed || data.Store.TryGet(Row(Kind, hash), out _);
    }

    /// <summary>Keeps a script, and notes that it is used.</summary>
    public static void Keep(Dataset data, string hash, ReadOnlySpan<byte> script)
    {
        if (!Has(data, hash, out ulong lastUse))
        {
            if (data.ChecksLocks && LockTable.Blocks(data.Store, KeyLocks.Scripts, isWrite: true))
            {
                throw new KeyLockedException();
            }

            MakeRoom(data, hash);
            data.Writer.Put(Row(Kind, hash), script);
        }

        Use(data, hash, lastUse);
    }

    /// <summary>Notes that a script is used.</summary>
    public static void Use(Dataset data, string hash, ulong lastUse)
    {
        if (lastUse != 0 && data.Index.Value < lastUse + KeptBetween) { return; }
        var now = new ByteWriter(16);
        now.VarUInt(data.Index.Value);
        data.Writer.Put(Row(UseKind, hash), now.Written);
    }

    /// <summary>Forgets all.</summary>
    public static void Clear(Dataset data)
    {
        data.Writer.DeleteRange([0x03, Kind], [0x03, Kind + 1]);
        data.Writer.DeleteRange([0x03, UseKind], [0x03, UseKind + 1]);
    }

    /// <summary>The rows of as many as there is room for.</summary>
    public static List<(byte[] Key, byte[] Value)> Rows(IStoreReader store, int mostBytes)
    {
        var rows = new List<(byte[], byte[])>();
        using (ICursor cursor = store.OpenCursor([0x03, Kind], [0x03, Kind + 1]))
        {
            for (bool isValid = cursor.SeekFirst(); isValid && (mostBytes -= cursor.Value.Length) >= 0; isValid = cursor.Next()) { rows.Add((cursor.Key.ToArray(), cursor.Value.ToArray())); }
        }

        foreach ((byte[] key, _) in rows.ToArray())
        {
            byte[] use = [key[0], UseKind, .. key.AsSpan(2)];
            if (store.TryGet(use, out ReadOnlySpan<byte> entry)) { rows.Add((use, entry.ToArray())); }
        }

        return rows;
    }

    private static void MakeRoom(Dataset data, string hash)
    {
        bool hasGroups = data.Level >= FeatureLevel.ScriptGroups;
        byte[] first = Row(UseKind, hasGroups ? hash[..GroupDigits] : "");
        byte[] end = [.. first.AsSpan(..^1), (byte)(first[^1] + 1)];
        int count = 0;
        ulong oldest = ulong.MaxValue;
        byte[] gone = [];
        using (ICursor cursor = data.Store.OpenCursor(first, end))
        {
            for (bool isValid = cursor.SeekFirst(); isValid; isValid = cursor.Next(), count++)
            {
                ulong used = new ByteReader(cursor.Value).VarUInt();
                if (used < oldest) { (oldest, gone) = (used, cursor.Key.ToArray()); }
            }
        }

        if (count < (hasGroups ? MaxInGroup : MaxInAllBeforeGroups)) { return; }
        data.Writer.Delete(gone);
        gone[1] = Kind;
        data.Writer.Delete(gone);
    }

    private static byte[] Row(byte kind, string hash)
    {
        byte[] row = new byte[2 + hash.Length];
        (row[0], row[1]) = (0x03, kind);
        Encoding.ASCII.GetBytes(hash, row.AsSpan(2));
        return row;
    }
}
