namespace Quorate.Core;

/// <summary>
/// Recognizes the exceptions that a malformed record can cause. A state machine trusts its store and does not validate
/// records, so a bad one fails like a bug. Code that passes untrusted records to a machine, such as those of a backup,
/// uses this class to report bad input instead.
/// </summary>
public static class MalformedRecord
{
    /// <summary>True if a malformed record can cause the exception. False for I/O errors.</summary>
    public static bool MayCause(Exception failure) => failure is InvalidDataException or InvariantException
        or ArgumentException or IndexOutOfRangeException or ArithmeticException or FormatException
        or KeyNotFoundException or NullReferenceException or NotSupportedException
        or (InvalidOperationException and not ObjectDisposedException);
}
