namespace Quorate.Node.Files;

// Windows error codes (winerror.h), in the form in which .NET reports them in HResult. These values are negative, so
// they cannot be mistaken for errno values.
internal static class WindowsErrors
{
    public const int InvalidFunction = Win32 | 1;
    public const int FileNotFound = Win32 | 2;
    public const int PathNotFound = Win32 | 3;
    public const int TooManyFiles = Win32 | 4;
    public const int AccessDenied = Win32 | 5;
    public const int OtherDevice = Win32 | 17;
    public const int WriteProtected = Win32 | 19;
    public const int SharingViolation = Win32 | 32;
    public const int LockViolation = Win32 | 33;
    public const int HandleDiskFull = Win32 | 39;
    public const int NotSupported = Win32 | 50;
    public const int FileExists = Win32 | 80;
    public const int InvalidParameter = Win32 | 87;
    public const int DiskFull = Win32 | 112;
    public const int NotEmpty = Win32 | 145;
    public const int Exists = Win32 | 183;
    public const int NotDirectory = Win32 | 267;
    public const int TooManyLinks = Win32 | 1142;
    public const int QuotaExceeded = Win32 | 1295;

    private const int Win32 = unchecked((int)0x80070000);

    /// <summary>Returns the Win32 error code of an HResult.</summary>
    public static int Win32CodeOf(int error) => error & 0xFFFF;
}
