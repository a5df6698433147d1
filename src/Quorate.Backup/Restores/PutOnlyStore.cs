using Quorate.Core;

namespace Quorate.Backup;

/// <summary>A store that passes the records of an import on, and cannot be read.</summary>
internal abstract class PutOnlyStore : IStoreWriter
{
    public abstract void Put(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value);

    public void Delete(ReadOnlySpan<byte> key) => throw OnlyPuts();

    public void DeleteRange(ReadOnlySpan<byte> lower, ReadOnlySpan<byte> upper) => throw OnlyPuts();

    public bool TryGet(ReadOnlySpan<byte> key, out ReadOnlySpan<byte> value) => throw OnlyPuts();

    public bool TryGetFirst(
        ReadOnlySpan<byte> prefix, ReadOnlySpan<byte> from, out ReadOnlySpan<byte> key, out ReadOnlySpan<byte> value) =>
        throw OnlyPuts();

    public ICursor OpenCursor(ReadOnlySpan<byte> lower, ReadOnlySpan<byte> upper) => throw OnlyPuts();

    private static InvariantException OnlyPuts() => new("an import only puts records before it is finished");
}
