using Quorate.Core;
using Quorate.StateMachines;

namespace Quorate.Redis.Machine;

/// <summary>A restore drops the ACL users, and with them <c>requirepass</c>.</summary>
internal sealed class AclRows : AccessRows
{
    /// <inheritdoc/>
    public override DumpedAccess Inspect(ReadOnlySpan<byte> row, ReadOnlySpan<byte> value) =>
        base.Inspect(row, value) | (AccessBook.RequiresLogin(row, value) ? DumpedAccess.ProtocolLogin : default);

    /// <inheritdoc/>
    protected override byte[]? Strip(ReadOnlySpan<byte> row, ReadOnlySpan<byte> value) =>
        AccessBook.IsRow(row) && !AccessBook.IsOpenDefault(row, value) ? [] : null;

    /// <inheritdoc/>
    protected override bool CloseProtocol(IStoreWriter store)
    {
        AccessBook.CloseDefault(store);
        return true;
    }
}
