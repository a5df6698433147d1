using System.Globalization;
using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>What HSCAN, SSCAN and ZSCAN have in common.</summary>
internal static class ScanReply
{
    /// <summary>Answers a page of a collection.</summary>
    /// <param name="call">The call.</param>
    /// <param name="type">What the key has to be.</param>
    /// <param name="value">Writes a value behind its field; null: there are none.</param>
    public static void Write(Call call, KeyType type, Action<ReplyWriter, ReadOnlySpan<byte>>? value = null)
    {
        if (!KeyCommands.TryReadCursor(call, 2, out _) || !call.TryOpen(1, type, out Entry entry)) { return; }
        var scan = default(ScanRequest);
        if (entry.IsThere && !KeyCommands.TryReadScan(call, 2, takesType: false, out scan)) { return; } // Without a key Redis does not look at the options.
        if (scan.OmitsValues) { value = null; }
        var page = new ByteWriter();
        var items = new ReplyWriter(page) { Protocol = call.Reply.Protocol, IsLegacy = call.IsLegacy };
        items.Allow(call.Runner.MaxPageBytes);
        long count = 0;
        ulong next = new FieldMap(call.Data, entry).Scan(scan.Cursor, scan.Count, (field, stored) =>
        {
            if (!scan.Matches(field)) { return; }
            items.Bulk(field);
            value?.Invoke(items, stored);
            count++;
        });

        if (items.IsOverfull)
        {
            call.Reply.Error(CommandRunner.ReplyTooLarge);
            return;
        }

        call.Reply.Array(2);
        call.Reply.Bulk(next.ToString(CultureInfo.InvariantCulture));
        call.Reply.Array(value is null ? count : 2 * count);
        call.Reply.Raw(page.Written);
    }
}
