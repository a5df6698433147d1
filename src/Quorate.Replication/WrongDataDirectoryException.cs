namespace Quorate.Replication;

/// <summary>The data directory does not belong to this node. Nothing in it was changed.</summary>
public sealed class WrongDataDirectoryException : IOException
{
    /// <summary>Creates the exception.</summary>
    public WrongDataDirectoryException(string message)
        : base(message)
    {
    }
}
