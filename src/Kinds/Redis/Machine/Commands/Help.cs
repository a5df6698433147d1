namespace Quorate.Redis.Machine;

/// <summary>Answers of HELP subcommands: lines for people.</summary>
public static class Help
{
    /// <summary>Writes the lines, and those that all have in common.</summary>
    public static void Write(ReplyWriter reply, params ReadOnlySpan<string> lines)
    {
        reply.Array(lines.Length + 2);
        foreach (string line in lines) { reply.Simple(System.Text.Encoding.ASCII.GetBytes(line)); }
        reply.Simple("HELP"u8);
        reply.Simple("    Prints this help."u8);
    }
}
