using System.Globalization;
using System.Text;
using Quorate.Redis.Machine;

namespace Quorate.Redis.Verbs;

/// <summary>
/// While a source is followed, keys at the destination end later, by a time that is taken off at the end. Only the source says when a key is gone, as to its replicas: else one that
/// was renewed there in its last seconds would have ended here before that arrives.
/// </summary>
internal static class ReplicatedEnd
{
    /// <summary>By how many milliseconds; about a thousand years.</summary>
    public const long Later = 1L << 45;

    /// <summary>The command with a later end. Valid as long as the one that was given.</summary>
    /// <param name="command">A replicated command.</param>
    /// <param name="now">Unix time in milliseconds, for sources before 7.0, which tell how long a key has left.</param>
    public static Arguments Move(Arguments command, long now)
    {
        switch (Encoding.ASCII.GetString(command[0]).ToUpperInvariant())
        {
            case "PEXPIREAT": return With(command, "PEXPIREAT", 2, Number(command, 2));
            case "EXPIREAT": return With(command, "PEXPIREAT", 2, Number(command, 2) * 1000);
            case "PEXPIRE": return With(command, "PEXPIREAT", 2, now + Number(command, 2));
            case "EXPIRE": return With(command, "PEXPIREAT", 2, now + (Number(command, 2) * 1000));
            case "RESTORE" when Number(command, 2) > 0: return With(command, "RESTORE", 2, command.Has("ABSTTL"u8) ? Number(command, 2) : now + Number(command, 2), "ABSTTL");
            case "PSETEX" or "SETEX":
                long left = Number(command, 2) * (command[0][0] is (byte)'P' or (byte)'p' ? 1 : 1000);
                var plain = new Arguments();
                plain.Set("SET"u8.ToArray(), command[1].ToArray(), command[3].ToArray(), "PXAT"u8.ToArray(), Text(now + left));
                return plain;
            case "SET" or "MSETEX":
                string name = Encoding.ASCII.GetString(command[0]).ToUpperInvariant();
                for (int i = name == "SET" ? 3 : 2 + (2 * (int)Number(command, 1)); i + 1 < command.Count; i++)
                {
                    long? end = Encoding.ASCII.GetString(command[i]).ToUpperInvariant() switch
                    {
                        "PXAT" => Number(command, i + 1),
                        "EXAT" => Number(command, i + 1) * 1000,
                        "PX" => now + Number(command, i + 1),
                        "EX" => now + (Number(command, i + 1) * 1000),
                        _ => null,
                    };
                    if (end is { } known) { return With(command, name, i + 1, known, option: "PXAT"); }
                }

                return command;
            default: return command;
        }
    }

    private static long Number(Arguments command, int index) =>
        index < command.Count && long.TryParse(command[index], NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out long number) ? number : 0;

    private static byte[] Text(long end) => Encoding.ASCII.GetBytes((end + Later).ToString(CultureInfo.InvariantCulture));

    private static Arguments With(Arguments command, string name, int index, long end, string? flag = null, string? option = null)
    {
        var words = new List<byte[]>();
        for (int i = 0; i < command.Count; i++) { words.Add(command[i].ToArray()); }
        words[0] = Encoding.ASCII.GetBytes(name);
        words[index] = Text(end);
        if (option is not null) { words[index - 1] = Encoding.ASCII.GetBytes(option); }
        if (flag is not null) { words.Add(Encoding.ASCII.GetBytes(flag)); }
        var moved = new Arguments();
        moved.Set([.. words]);
        return moved;
    }
}
