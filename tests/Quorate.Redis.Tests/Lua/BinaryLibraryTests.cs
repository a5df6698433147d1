using Xunit;

namespace Quorate.Redis.Tests.Lua;

/// <summary>cmsgpack, bit and struct.</summary>
public sealed class BinaryLibraryTests
{
    [Fact]
    public void Cmsgpack_bit_and_struct_answer_as_in_redis() => Snippets.Check("""
        local function h(s) return (s:gsub('.',function(c) return ('%02x'):format(c:byte()) end)) end return h(cmsgpack.pack(1,127,128,255,256,65535,65536,4294967295,4294967296,2^53))
          => '017fcc80ccffcd0100cdffffce00010000ceffffffffcf0000000100000000cf0020000000000000'
        local function h(s) return (s:gsub('.',function(c) return ('%02x'):format(c:byte()) end)) end return h(cmsgpack.pack(-1,-32,-33,-128,-129,-32768,-32769,-2147483648,-2147483649,-2^53))
          => 'ffe0d0dfd080d1ff7fd18000d2ffff7fffd280000000d3ffffffff7fffffffd3ffe0000000000000'
        local function h(s) return (s:gsub('.',function(c) return ('%02x'):format(c:byte()) end)) end return h(cmsgpack.pack(0.5,0.1,1e300,1/0,-1/0,2^63,2^64,-2^63,-0))
          => 'ca3f000000cb3fb999999999999acb7e37e43c8800759cca7f800000caff800000ca5f000000ca5f800000d3800000000000000000'
        local function h(s) return (s:gsub('.',function(c) return ('%02x'):format(c:byte()) end)) end return h(cmsgpack.pack('a',''))..h(cmsgpack.pack(('x'):rep(32))):sub(1,10)..h(cmsgpack.pack(('x'):rep(300))):sub(1,10)..h(cmsgpack.pack(('x'):rep(70000))):sub(1,12)
          => 'a161a0d920787878da012c7878db0001117078'
        local function h(s) return (s:gsub('.',function(c) return ('%02x'):format(c:byte()) end)) end return h(cmsgpack.pack(nil,true,false,{},{1,2},{a=1},function() end,cjson.null))
          => 'c0c3c29092010281a16101c0c0'
        local function h(s) return (s:gsub('.',function(c) return ('%02x'):format(c:byte()) end)) end return h(cmsgpack.pack({1,nil,3},{[1]=1,[2]=2},{[2]=1},{[1.5]=1},{1,2,x=3}))
          => '820101030392010281020181ca3fc00000018301010202a17803'
        local function h(s) return (s:gsub('.',function(c) return ('%02x'):format(c:byte()) end)) end return h(cmsgpack.pack())
          => error ERR user_script:1: bad argument #0 to 'pack' (MessagePack pack needs input.) | @user_script:1
        local function h(s) return (s:gsub('.',function(c) return ('%02x'):format(c:byte()) end)) end local t={} for i=1,20 do t={t} end return h(cmsgpack.pack(t))
          => '91919191919191919191919191919191c0'
        local function h(s) return (s:gsub('.',function(c) return ('%02x'):format(c:byte()) end)) end local t={} for i=1,16 do t[i]=i end return h(cmsgpack.pack(t))
          => 'dc00100102030405060708090a0b0c0d0e0f10'
        local function h(s) return (s:gsub('.',function(c) return ('%02x'):format(c:byte()) end)) end local t={5} for i=1,14 do t={t} end return h(cmsgpack.pack(t))
          => '91919191919191919191919191919105'
        local function h(s) return (s:gsub('.',function(c) return ('%02x'):format(c:byte()) end)) end local t={5} for i=1,15 do t={t} end return h(cmsgpack.pack(t))
          => '9191919191919191919191919191919105'
        local function h(s) return (s:gsub('.',function(c) return ('%02x'):format(c:byte()) end)) end local t={5} for i=1,16 do t={t} end return h(cmsgpack.pack(t))
          => '91919191919191919191919191919191c0'
        local function h(s) return (s:gsub('.',function(c) return ('%02x'):format(c:byte()) end)) end return {cmsgpack.unpack(cmsgpack.pack(1,'a',{1,{b=2}},nil,true))}
          => [:1, 'a', [:1, []]]
        local function h(s) return (s:gsub('.',function(c) return ('%02x'):format(c:byte()) end)) end return {cmsgpack.unpack_one(cmsgpack.pack(1,2,3))}
          => [:1, :1]
        local function h(s) return (s:gsub('.',function(c) return ('%02x'):format(c:byte()) end)) end return {cmsgpack.unpack_one(cmsgpack.pack(1,2,3),1)}
          => [:2, :2]
        local function h(s) return (s:gsub('.',function(c) return ('%02x'):format(c:byte()) end)) end return {cmsgpack.unpack_one(cmsgpack.pack(1,2,3),2)}
          => [:-1, :3]
        local function h(s) return (s:gsub('.',function(c) return ('%02x'):format(c:byte()) end)) end return {cmsgpack.unpack_one(cmsgpack.pack(1,2,3),3)}
          => [:-1]
        local function h(s) return (s:gsub('.',function(c) return ('%02x'):format(c:byte()) end)) end return {cmsgpack.unpack_one(cmsgpack.pack(1,2,3),4)}
          => error ERR user_script:1: Start offset 4 greater than input length 3. | @user_script:1
        local function h(s) return (s:gsub('.',function(c) return ('%02x'):format(c:byte()) end)) end return {cmsgpack.unpack_one(cmsgpack.pack(1,2,3),-1)}
          => error ERR user_script:1: Invalid request to unpack with offset of -1 and limit of 3. | @user_script:1
        local function h(s) return (s:gsub('.',function(c) return ('%02x'):format(c:byte()) end)) end return {cmsgpack.unpack_limit(cmsgpack.pack(1,2,3),2)}
          => [:2, :1, :2]
        local function h(s) return (s:gsub('.',function(c) return ('%02x'):format(c:byte()) end)) end return {cmsgpack.unpack_limit(cmsgpack.pack(1,2,3),2,1)}
          => [:-1, :2, :3]
        local function h(s) return (s:gsub('.',function(c) return ('%02x'):format(c:byte()) end)) end return {cmsgpack.unpack_limit(cmsgpack.pack(1,2,3),-2,1)}
          => error ERR user_script:1: Invalid request to unpack with offset of 1 and limit of 3. | @user_script:1
        local function h(s) return (s:gsub('.',function(c) return ('%02x'):format(c:byte()) end)) end return {cmsgpack.unpack_limit(cmsgpack.pack(1,2,3),0)}
          => [:1, :2, :3]
        local function h(s) return (s:gsub('.',function(c) return ('%02x'):format(c:byte()) end)) end return {cmsgpack.unpack_limit(cmsgpack.pack(1,2,3))}
          => error ERR user_script:1: bad argument #2 to 'unpack_limit' (number expected, got no value) | @user_script:1
        local function h(s) return (s:gsub('.',function(c) return ('%02x'):format(c:byte()) end)) end return {cmsgpack.unpack('')}
          => []
        local function h(s) return (s:gsub('.',function(c) return ('%02x'):format(c:byte()) end)) end return {cmsgpack.unpack('\193')}
          => error ERR user_script:1: Bad data format in input. | @user_script:1
        local function h(s) return (s:gsub('.',function(c) return ('%02x'):format(c:byte()) end)) end return {cmsgpack.unpack('\146\1')}
          => error ERR user_script:1: Missing bytes in input. | @user_script:1
        local function h(s) return (s:gsub('.',function(c) return ('%02x'):format(c:byte()) end)) end return {cmsgpack.unpack('\217')}
          => error ERR user_script:1: Missing bytes in input. | @user_script:1
        local function h(s) return (s:gsub('.',function(c) return ('%02x'):format(c:byte()) end)) end return {cmsgpack.unpack('\212\1\2')}
          => error ERR user_script:1: Bad data format in input. | @user_script:1
        local function h(s) return (s:gsub('.',function(c) return ('%02x'):format(c:byte()) end)) end return {cmsgpack.unpack('\196\1a')}
          => error ERR user_script:1: Bad data format in input. | @user_script:1
        local function h(s) return (s:gsub('.',function(c) return ('%02x'):format(c:byte()) end)) end return {cmsgpack.unpack('\220\255\255')}
          => error ERR user_script:1: Missing bytes in input. | @user_script:1
        local function h(s) return (s:gsub('.',function(c) return ('%02x'):format(c:byte()) end)) end return {cmsgpack.unpack('\129\192\1')}
          => error ERR table index is nil | @user_script:1
        local function h(s) return (s:gsub('.',function(c) return ('%02x'):format(c:byte()) end)) end return {cmsgpack.unpack({})}
          => error ERR user_script:1: bad argument #1 to 'unpack' (string expected, got table) | @user_script:1
        local function h(s) return (s:gsub('.',function(c) return ('%02x'):format(c:byte()) end)) end return {cmsgpack.unpack(5)}
          => [:53]
        local function h(s) return (s:gsub('.',function(c) return ('%02x'):format(c:byte()) end)) end return {cmsgpack.unpack()}
          => error ERR user_script:1: bad argument #1 to 'unpack' (string expected, got no value) | @user_script:1
        local function h(s) return (s:gsub('.',function(c) return ('%02x'):format(c:byte()) end)) end return {pcall(cmsgpack.unpack,("\145"):rep(1000))}
          => [nil, 'Missing bytes in input.']
        local function h(s) return (s:gsub('.',function(c) return ('%02x'):format(c:byte()) end)) end return {tostring(cmsgpack.unpack('\203\63\185\153\153\153\153\153\154')),tostring(cmsgpack.unpack('\202\63\0\0\0')),tostring(cmsgpack.unpack('\207\255\255\255\255\255\255\255\255')),tostring(cmsgpack.unpack('\211\255\255\255\255\255\255\255\255')),tostring(cmsgpack.unpack('\208\128'))}
          => ['0.1', '0.5', '-1', '-1', '-128']
        local function h(s) return (s:gsub('.',function(c) return ('%02x'):format(c:byte()) end)) end return {bit.tobit(0xffffffff),bit.tobit(2^32),bit.tobit(-1),bit.tobit(1.5),bit.tobit(2.5),bit.tobit(2^40+5),bit.tobit(-2^31-1)}
          => [:-1, :0, :-1, :2, :2, :5, :2147483647]
        local function h(s) return (s:gsub('.',function(c) return ('%02x'):format(c:byte()) end)) end return {bit.tohex(1),bit.tohex(-1),bit.tohex(255,2),bit.tohex(255,-4),bit.tohex(0xdeadbeef),bit.tohex(1,0),bit.tohex(1,100),bit.tohex(-1,-8)}
          => ['00000001', 'ffffffff', 'ff', '00FF', 'deadbeef', '', '00000001', 'FFFFFFFF']
        local function h(s) return (s:gsub('.',function(c) return ('%02x'):format(c:byte()) end)) end return {bit.bnot(0),bit.band(0xff,0x0f),bit.bor(1,2,4),bit.bxor(5,1),bit.band(1),bit.bswap(0x12345678),bit.lshift(1,31),bit.lshift(1,32),bit.rshift(-1,28),bit.arshift(-16,2),bit.rol(0x12345678,8),bit.ror(0x12345678,8),bit.rshift(256,40)}
          => [:-1, :15, :7, :4, :1, :2018915346, :-2147483648, :1, :15, :-4, :878082066, :2014458966, :1]
        local function h(s) return (s:gsub('.',function(c) return ('%02x'):format(c:byte()) end)) end return bit.band()
          => error ERR user_script:1: bad argument #1 to 'band' (number expected, got no value) | @user_script:1
        local function h(s) return (s:gsub('.',function(c) return ('%02x'):format(c:byte()) end)) end return bit.band(1,'x')
          => error ERR user_script:1: bad argument #2 to 'band' (number expected, got string) | @user_script:1
        local function h(s) return (s:gsub('.',function(c) return ('%02x'):format(c:byte()) end)) end return bit.band('7',3)
          => :3
        local function h(s) return (s:gsub('.',function(c) return ('%02x'):format(c:byte()) end)) end return bit.band(1,nil)
          => error ERR user_script:1: bad argument #2 to 'band' (number expected, got nil) | @user_script:1
        local function h(s) return (s:gsub('.',function(c) return ('%02x'):format(c:byte()) end)) end return bit.tobit()
          => error ERR user_script:1: bad argument #1 to 'tobit' (number expected, got no value) | @user_script:1
        local function h(s) return (s:gsub('.',function(c) return ('%02x'):format(c:byte()) end)) end return bit.lshift(1)
          => error ERR user_script:1: bad argument #2 to 'lshift' (number expected, got no value) | @user_script:1
        local function h(s) return (s:gsub('.',function(c) return ('%02x'):format(c:byte()) end)) end return h(struct.pack('>I4',1))..h(struct.pack('<I4',1))..h(struct.pack('I4',1))..h(struct.pack('>i2h H b B l L',1,2,3,4,5,6,7))
          => '000000010100000001000000000100020003040500000000000000060000000000000007'
        local function h(s) return (s:gsub('.',function(c) return ('%02x'):format(c:byte()) end)) end return h(struct.pack('>bi4',1,2))..' '..h(struct.pack('!>bi4',1,2))..' '..h(struct.pack('>!4bi4',1,2))..' '..h(struct.pack('!bhld',1,2,3,4))
          => '0100000002 0100000000000002 0100000000000002 010002000000000003000000000000000000000000001040'
        local function h(s) return (s:gsub('.',function(c) return ('%02x'):format(c:byte()) end)) end return h(struct.pack('fd',1.5,2.5))..h(struct.pack('>fd',1.5,2.5))..h(struct.pack('sc3c0x','ab','cdef','gh'))
          => '0000c03f00000000000004403fc000004004000000000000616200636465676800'
        local function h(s) return (s:gsub('.',function(c) return ('%02x'):format(c:byte()) end)) end return {struct.unpack('>I4',struct.pack('>I4',4294967295))}
          => [:4294967295, :5]
        local function h(s) return (s:gsub('.',function(c) return ('%02x'):format(c:byte()) end)) end return {struct.unpack('>i4i2b',struct.pack('>i4i2b',-5,-6,-7))}
          => [:-5, :-6, :-7, :8]
        local function h(s) return (s:gsub('.',function(c) return ('%02x'):format(c:byte()) end)) end return {struct.unpack('>I2c0',struct.pack('>I2c0',3,'abc'))}
          => ['abc', :6]
        local function h(s) return (s:gsub('.',function(c) return ('%02x'):format(c:byte()) end)) end return {struct.unpack('s',struct.pack('s','hello'))}
          => ['hello', :7]
        local function h(s) return (s:gsub('.',function(c) return ('%02x'):format(c:byte()) end)) end return {struct.unpack('c3','abcdef')}
          => ['abc', :4]
        local function h(s) return (s:gsub('.',function(c) return ('%02x'):format(c:byte()) end)) end return {struct.unpack('c3','abcdef',3)}
          => ['cde', :6]
        local function h(s) return (s:gsub('.',function(c) return ('%02x'):format(c:byte()) end)) end return {struct.unpack('c3','ab')}
          => error ERR user_script:1: bad argument #2 to 'unpack' (data string too short) | @user_script:1
        local function h(s) return (s:gsub('.',function(c) return ('%02x'):format(c:byte()) end)) end return {struct.unpack('s','ab')}
          => error ERR user_script:1: unfinished string in data | @user_script:1
        local function h(s) return (s:gsub('.',function(c) return ('%02x'):format(c:byte()) end)) end return {struct.unpack('c0','ab')}
          => error ERR user_script:1: format 'c0' needs a previous size | @user_script:1
        local function h(s) return (s:gsub('.',function(c) return ('%02x'):format(c:byte()) end)) end return {struct.unpack('>I4','ab')}
          => error ERR user_script:1: bad argument #2 to 'unpack' (data string too short) | @user_script:1
        local function h(s) return (s:gsub('.',function(c) return ('%02x'):format(c:byte()) end)) end return {struct.unpack('b','ab',0)}
          => error ERR user_script:1: bad argument #3 to 'unpack' (offset must be 1 or greater) | @user_script:1
        local function h(s) return (s:gsub('.',function(c) return ('%02x'):format(c:byte()) end)) end return {struct.unpack('b','ab',-1)}
          => error ERR user_script:1: bad argument #2 to 'unpack' (data string too short) | @user_script:1
        local function h(s) return (s:gsub('.',function(c) return ('%02x'):format(c:byte()) end)) end return {struct.unpack('b','ab',3)}
          => error ERR user_script:1: bad argument #2 to 'unpack' (data string too short) | @user_script:1
        local function h(s) return (s:gsub('.',function(c) return ('%02x'):format(c:byte()) end)) end return {struct.unpack('xb','ab')}
          => [:98, :3]
        local function h(s) return (s:gsub('.',function(c) return ('%02x'):format(c:byte()) end)) end return {struct.size('i'),struct.size('l'),struct.size('d'),struct.size('bi'),struct.size('!bi'),struct.size('!8bd'),struct.size('c5'),struct.size('i3'),struct.size('h'),struct.size('T'),struct.size('x f')}
          => [:4, :8, :8, :5, :8, :16, :5, :3, :2, :8, :5]
        local function h(s) return (s:gsub('.',function(c) return ('%02x'):format(c:byte()) end)) end return struct.size('s')
          => error ERR user_script:1: bad argument #1 to 'size' (option 's' has no fixed size) | @user_script:1
        local function h(s) return (s:gsub('.',function(c) return ('%02x'):format(c:byte()) end)) end return struct.size('c0')
          => error ERR user_script:1: bad argument #1 to 'size' (option 'c0' has no fixed size) | @user_script:1
        local function h(s) return (s:gsub('.',function(c) return ('%02x'):format(c:byte()) end)) end return struct.size('z')
          => :0
        local function h(s) return (s:gsub('.',function(c) return ('%02x'):format(c:byte()) end)) end return struct.pack('z',1)
          => error ERR user_script:1: bad argument #1 to 'pack' (invalid format option 'z') | @user_script:1
        local function h(s) return (s:gsub('.',function(c) return ('%02x'):format(c:byte()) end)) end return struct.pack('i33',1)
          => error ERR user_script:1: integral size 33 is larger than limit of 32 | @user_script:1
        local function h(s) return (s:gsub('.',function(c) return ('%02x'):format(c:byte()) end)) end return struct.pack('!3i',1)
          => error ERR user_script:1: alignment 3 is not a power of 2 | @user_script:1
        local function h(s) return (s:gsub('.',function(c) return ('%02x'):format(c:byte()) end)) end return struct.pack('i',{})
          => error ERR user_script:1: bad argument #2 to 'pack' (number expected, got table) | @user_script:1
        local function h(s) return (s:gsub('.',function(c) return ('%02x'):format(c:byte()) end)) end return struct.pack('i')
          => error ERR user_script:1: bad argument #2 to 'pack' (number expected, got nil) | @user_script:1
        local function h(s) return (s:gsub('.',function(c) return ('%02x'):format(c:byte()) end)) end return struct.pack('c5','abc')
          => error ERR user_script:1: bad argument #3 to 'pack' (string too short) | @user_script:1
        local function h(s) return (s:gsub('.',function(c) return ('%02x'):format(c:byte()) end)) end return struct.pack('i99999999999',1)
          => error ERR user_script:1: integral size overflow | @user_script:1
        local function h(s) return (s:gsub('.',function(c) return ('%02x'):format(c:byte()) end)) end return h(struct.pack('>i8i12',-1,-1))..h(struct.pack('<i12',-2))..h(struct.pack('i1',300))..h(struct.pack('I1',-1))..h(struct.pack('<I8',2^63))..h(struct.pack('i0',1))
          => 'ffffffffffffffff00000000fffffffffffffffffeffffffffffffff000000002cff0000000000000080'
        local function h(s) return (s:gsub('.',function(c) return ('%02x'):format(c:byte()) end)) end return {struct.unpack('<i12',struct.pack('<i12',-2))}
          => [:-2, :13]
        local function h(s) return (s:gsub('.',function(c) return ('%02x'):format(c:byte()) end)) end return {struct.unpack('c0','ab','x')}
          => error ERR user_script:1: bad argument #3 to 'unpack' (number expected, got string) | @user_script:1
        local function h(s) return (s:gsub('.',function(c) return ('%02x'):format(c:byte()) end)) end return struct.pack()
          => error ERR user_script:1: bad argument #1 to 'pack' (string expected, got no value) | @user_script:1
        local function h(s) return (s:gsub('.',function(c) return ('%02x'):format(c:byte()) end)) end return h(struct.pack('i4',1.9))..h(struct.pack('i4',-1.9))..h(struct.pack('T',5))
          => '01000000ffffffff0500000000000000'
        """);
}
