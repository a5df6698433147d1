using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>
/// A point on the earth. A sorted set has it as a score of 52 bits, those of latitude and longitude in turn, so that what is close to each other mostly has scores that are:
/// a <em>cell</em> of fewer bits is a range of scores.
/// </summary>
/// <param name="Longitude">Degrees to the east, -180 to 180.</param>
/// <param name="Latitude">Degrees to the north, not quite as far as the poles.</param>
/// <remarks>https://en.wikipedia.org/wiki/Geohash; the limits are those of web maps (EPSG:3857), the radius is Redis'.</remarks>
internal readonly record struct GeoPoint(double Longitude, double Latitude)
{
    /// <summary>How far north and south a point may be.</summary>
    public const double MostLatitude = 85.05112878;

    /// <summary>Bits of each coordinate in a score.</summary>
    public const int ScoreBits = 26;

    private const double MostLongitude = 180;
    private const double EarthRadius = 6372797.560856; // Metres.
    private const double Degree = Math.PI / 180;
    private const string Letters = "0123456789bcdefghjkmnpqrstuvwxyz";
    private const int TextLetters = 11; // Of five bits each: the last has but two, and nobody says which.

    /// <summary>True if there is such a point.</summary>
    public bool IsValid => Math.Abs(Longitude) <= MostLongitude && Math.Abs(Latitude) <= MostLatitude;

    /// <summary>The point as a score.</summary>
    public double Score => Interleave(Column(ScoreBits), Row(ScoreBits, MostLatitude));

    /// <summary>The point of a score: the middle of the smallest cell.</summary>
    public static GeoPoint Of(double score)
    {
        if (!(score >= 0 && score <= ulong.MaxValue / 2)) { return Of(0); }
        (uint column, uint row) = Separate((ulong)score);
        (GeoPoint least, GeoPoint most) = CornersOf(column, row, ScoreBits);
        return new GeoPoint(
            Math.Clamp((least.Longitude + most.Longitude) / 2, -MostLongitude, MostLongitude),
            Math.Clamp((least.Latitude + most.Latitude) / 2, -MostLatitude, MostLatitude));
    }

    /// <summary>The column of cells it lies in, if there are so many bits of them.</summary>
    public uint Column(int bits) => Place(Longitude, MostLongitude, bits);

    /// <summary>The row of cells it lies in.</summary>
    public uint Row(int bits) => Row(bits, MostLatitude);

    /// <summary>The south-western and the north-eastern corner of a cell.</summary>
    public static (GeoPoint Least, GeoPoint Most) CornersOf(long column, long row, int bits)
    {
        double cells = 1UL << bits;
        return (
            new GeoPoint(-MostLongitude + (column / cells * (2 * MostLongitude)), -MostLatitude + (row / cells * (2 * MostLatitude))),
            new GeoPoint(-MostLongitude + ((column + 1.0) / cells * (2 * MostLongitude)), -MostLatitude + ((row + 1.0) / cells * (2 * MostLatitude))));
    }

    /// <summary>The least score of a cell.</summary>
    public static ulong ScoreOf(uint column, uint row, int bits) => Interleave(column, row) << (2 * (ScoreBits - bits));

    /// <summary>Metres from here to there, on a sphere.</summary>
    public double DistanceTo(GeoPoint other)
    {
        double byLongitude = ExactMath.Sin(((other.Longitude * Degree) - (Longitude * Degree)) / 2);
        if (byLongitude == 0) { return DistanceTo(other.Latitude); }
        double byLatitude = ExactMath.Sin(((other.Latitude * Degree) - (Latitude * Degree)) / 2);
        double part = (byLatitude * byLatitude) + (ExactMath.Cos(Latitude * Degree) * ExactMath.Cos(other.Latitude * Degree) * byLongitude * byLongitude);
        return 2 * EarthRadius * ExactMath.Asin(Math.Sqrt(part));
    }

    /// <summary>Metres to another latitude, straight to the north or south.</summary>
    public double DistanceTo(double latitude) => EarthRadius * Math.Abs((latitude * Degree) - (Latitude * Degree));

    /// <summary>Degrees that so many metres are to the north.</summary>
    public static double DegreesNorth(double distance) => distance / EarthRadius / Degree;

    /// <summary>Degrees that so many metres are to the east, at a latitude.</summary>
    public static double DegreesEast(double distance, double latitude) => distance / EarthRadius / ExactMath.Cos(latitude * Degree) / Degree;

    /// <summary>The point as text of the usual geohash, where rows reach to the poles.</summary>
    public void WriteText(Span<byte> to)
    {
        ulong bits = Interleave(Column(ScoreBits), Row(ScoreBits, 90));
        for (int i = 0; i < TextLetters; i++)
        {
            to[i] = (byte)(i == TextLetters - 1 ? '0' : Letters[(int)((bits >> ((2 * ScoreBits) - (5 * (i + 1)))) & 31)]);
        }
    }

    /// <summary>Letters of <see cref="WriteText"/>.</summary>
    public static int TextLength => TextLetters;

    private uint Row(int bits, double most) => Place(Latitude, most, bits);

    // The outermost degree belongs to the last place: Redis has one more for it, where its own searches do not look.
    private static uint Place(double degrees, double most, int bits) => Math.Min((uint)((degrees + most) / (2 * most) * (1UL << bits)), (1u << bits) - 1);

    private static ulong Interleave(uint column, uint row) => (Spread(column) << 1) | Spread(row);

    private static (uint Column, uint Row) Separate(ulong bits) => (Gather(bits >> 1), Gather(bits));

    // Puts a zero before each bit.
    private static ulong Spread(ulong bits)
    {
        bits = (bits | (bits << 16)) & 0x0000FFFF0000FFFF;
        bits = (bits | (bits << 8)) & 0x00FF00FF00FF00FF;
        bits = (bits | (bits << 4)) & 0x0F0F0F0F0F0F0F0F;
        bits = (bits | (bits << 2)) & 0x3333333333333333;
        return (bits | (bits << 1)) & 0x5555555555555555;
    }

    // Takes every second bit.
    private static uint Gather(ulong bits)
    {
        bits &= 0x5555555555555555;
        bits = (bits | (bits >> 1)) & 0x3333333333333333;
        bits = (bits | (bits >> 2)) & 0x0F0F0F0F0F0F0F0F;
        bits = (bits | (bits >> 4)) & 0x00FF00FF00FF00FF;
        bits = (bits | (bits >> 8)) & 0x0000FFFF0000FFFF;
        return (uint)((bits | (bits >> 16)) & uint.MaxValue);
    }
}
